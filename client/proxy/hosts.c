#include "client/proxy/hosts.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/output/report.h"
#include "client/cli/session.h"
#include "rules/address.h"

enum { PATIENCE_MS = 2000, REFRESH_MS = 30000, RETRY_MS = 2000 };

struct host_name {
    struct list node;
    struct hosts *hosts;
    uv_getaddrinfo_t request;
    uint64_t incarnation;
    int64_t asked_ms;
    bool is_asking;
    bool has_failed;
    bool is_used;
    char ip[INET6_ADDRSTRLEN]; /* "": none yet */
    char name[ADDRESS_TEXT_MAX + 1];
};

/* Keeps the address that the name has, as long as it is among the answers, because name servers rotate them. */
static void choose_ip(struct host_name *host, const struct addrinfo *answers)
{
    char best[INET6_ADDRSTRLEN] = "", ip[INET6_ADDRSTRLEN];
    for (const struct addrinfo *each = answers; each != NULL; each = each->ai_next) {
        if (uv_ip_name(each->ai_addr, ip, sizeof ip) != 0) {
            continue;
        }
        if (strcmp(ip, host->ip) == 0) {
            return;
        }
        if (best[0] == '\0' || (each->ai_family == AF_INET && strchr(best, ':') != NULL)) {
            memcpy(best, ip, sizeof best);
        }
    }
    memcpy(host->ip, best, sizeof best);
}

static void note_failure(struct host_name *host, int status)
{
    if (!host->has_failed) {
        (void)report(EXIT_DONE, "warning: cannot look up the address \"%s\": %s", host->name, uv_strerror(status));
    }
    host->has_failed = true;
}

static void on_answers(uv_getaddrinfo_t *request, int status, struct addrinfo *answers)
{
    struct host_name *host = request->data;
    host->is_asking = false;
    if (status == 0) {
        choose_ip(host, answers);
    } else {
        note_failure(host, status);
    }
    uv_freeaddrinfo(answers);
    host->hosts->on_looked_up(host->hosts->data);
}

static void look_up(struct host_name *host)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    host->request.data = host;
    host->asked_ms = session_now_ms();
    const int status = uv_getaddrinfo(host->hosts->loop, &host->request, on_answers, host->name, NULL, &hints);
    host->is_asking = status == 0;
    if (status != 0) {
        note_failure(host, status);
    }
}

static struct host_name *find_name(struct hosts *hosts, const char *name, uint64_t incarnation)
{
    for (struct list *node = hosts->names.next; node != &hosts->names; node = node->next) {
        struct host_name *host = LIST_ENTRY(node, struct host_name, node);
        if (host->incarnation == incarnation && strcmp(host->name, name) == 0) {
            return host;
        }
    }
    struct host_name *host = malloc(sizeof *host);
    if (host == NULL) {
        command_end_without_memory();
    }
    *host = (struct host_name){.hosts = hosts, .incarnation = incarnation};
    memcpy(host->name, name, strlen(name) + 1);
    list_push_back(&hosts->names, &host->node);
    look_up(host);
    return host;
}

static bool read_ip(int family, const char *text, char ip[INET6_ADDRSTRLEN])
{
    struct in6_addr bytes;
    return inet_pton(family, text, &bytes) == 1 && inet_ntop(family, &bytes, ip, INET6_ADDRSTRLEN) != NULL;
}

enum host_state hosts_find(struct hosts *hosts, const qvt_found_silo *silo, bool is_failing, char ip[INET6_ADDRSTRLEN])
{
    char name[ADDRESS_TEXT_MAX + 1];
    name[address_normalize(qvt_slice_text(silo->address), name)] = '\0';
    if (read_ip(AF_INET, name, ip) || read_ip(AF_INET6, name, ip)) {
        return HOST_KNOWN;
    }
    struct host_name *host = find_name(hosts, name, silo->incarnation);
    const bool is_known = host->ip[0] != '\0';
    const int64_t age_ms = session_now_ms() - host->asked_ms;
    host->is_used = true;
    if (!host->is_asking && age_ms >= (is_known && !is_failing ? REFRESH_MS : RETRY_MS)) {
        look_up(host);
    }
    memcpy(ip, host->ip, sizeof host->ip);
    return is_known ? HOST_KNOWN : !host->has_failed && age_ms < PATIENCE_MS ? HOST_PENDING : HOST_UNKNOWN;
}

void hosts_forget_unused(struct hosts *hosts)
{
    for (struct list *node = hosts->names.next, *next; node != &hosts->names; node = next) {
        struct host_name *host = LIST_ENTRY(node, struct host_name, node);
        next = node->next;
        if (host->is_used || host->is_asking) {
            host->is_used = false;
        } else {
            list_remove(node);
            free(host);
        }
    }
}

void hosts_deinit(struct hosts *hosts)
{
    for (struct list *node = hosts->names.next, *next; node != &hosts->names; node = next) {
        next = node->next;
        free(LIST_ENTRY(node, struct host_name, node));
    }
}
