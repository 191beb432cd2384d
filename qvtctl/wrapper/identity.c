#include "qvtctl/wrapper/identity.h"

#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "qvtctl/cli/request.h"

/* Docker mounts /etc/hostname from a folder that has the container's id as its name. */
void identity_find_container(char out[CONTAINER_SHORT_ID_SIZE])
{
    char line[1024];
    FILE *mounts = fopen("/proc/self/mountinfo", "re");
    out[0] = '\0';
    if (mounts == NULL) {
        return;
    }

    while (fgets(line, sizeof line, mounts) != NULL) {
        const char *id = strstr(line, " /etc/hostname ") != NULL ? line : NULL;
        while (id != NULL && (id = strstr(id, "containers/")) != NULL) {
            id += strlen("containers/");
            if (strspn(id, "0123456789abcdef") == 64) {
                snprintf(out, CONTAINER_SHORT_ID_SIZE, "%.12s", id);
            }
        }
    }
    (void)fclose(mounts);
}

char *identity_find_id(struct arena *memory, uint32_t port)
{
    struct utsname host = {.nodename = ""};
    char container[CONTAINER_SHORT_ID_SIZE], id[sizeof host.nodename + 32];
    (void)uname(&host);
    identity_find_container(container);

    const bool is_unique = container[0] == '\0' || strcmp(container, host.nodename) == 0;
    snprintf(id, sizeof id, "%s_%u%s%s", host.nodename, (unsigned)port, is_unique ? "" : "_",
             is_unique ? "" : container);
    return request_copy_text(memory, port != 0 ? id : host.nodename);
}
