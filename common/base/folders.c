#include "base/folders.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

int folders_make_for(const char *path)
{
    char folder[PATH_MAX];
    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        const size_t len = (size_t)(slash - path);
        if (len >= sizeof folder) {
            return ENAMETOOLONG;
        }

        memcpy(folder, path, len);
        folder[len] = '\0';
        if (len > 0 && mkdir(folder, 0700) != 0 && errno != EEXIST) {
            return errno;
        }
    }
    return 0;
}
