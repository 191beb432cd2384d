#include "qvtctl/proxy/host_resolver.h"

#include <stdlib.h>
#include <string.h>

#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/session.h"
#include "rpc/net/lookup.h"
#include "rules/address.h"

enum { FIRST_LOOKUP_WAIT_MS = 2000, REFRESH_MS = 30000, RETRY_MS = 2000 };

/* When a failed look-up drops the last address. */
enum drop_rule { DROP_NEVER, DROP_IF_NAME_IS_GONE, DROP_ALWAYS };

struct host_name {
    struct list node;
    struct host_resolver *resolver;
    struct net_lookup *lookup; /* NULL: none is under way */
    uint64_t incarnation;
    int64_t asked_ms;
    enum drop_rule drop_rule; /* for the next answer only */
    bool has_failed;
    bool is_used;
    char ip[INET6_ADDRSTRLEN]; /* "": none yet */
    char name[ADDRESS_TEXT_MAX + 1];
};

/* Keeps the address that the name has, as long as it is among the answers, because name servers rotate them. */
static void choose_ip(struct host_name *host, const struct net_answer *answer)
{
    char best[INET6_ADDRSTRLEN] = "", ip[INET6_ADDRSTRLEN];
    for (size_t i = 0; i < answer->count; i++) {
        const struct sockaddr_storage *address = &answer->addresses[i];
        if (uv_ip_name((const struct sockaddr *)address, ip, sizeof ip) != 0) {
            continue;
        }
        if (strcmp(ip, host->ip) == 0) {
            return;
        }
        if (best[0] == '\0' || (address->ss_family == AF_INET && strchr(best, ':') != NULL)) {
            memcpy(best, ip, sizeof best);
        }
    }

    memcpy(host->ip, best, sizeof best);
}

static void record_failure(struct host_name *host, const char *why)
{
    if (!host->has_failed) {
        report_notice("warning: cannot look up the address \"%s\": %s", host->name, why);
    }
    host->has_failed = true;
}

/* An earlier answer is not used, because a new incarnation often has a new address. */
static void on_answer(void *data, const struct net_answer *answer)
{
    struct host_name *host = data;
    if (!answer->is_final) {
        return;
    }

    host->lookup = NULL;
    if (answer->failure == NULL) {
        choose_ip(host, answer);
    } else {
        record_failure(host, answer->failure);
        if (host->drop_rule == DROP_ALWAYS || (host->drop_rule == DROP_IF_NAME_IS_GONE && answer->count == 0)) {
            host->ip[0] = '\0';
        }
    }
    host->drop_rule = DROP_NEVER;
    host->resolver->on_looked_up(host->resolver->data);
}

static void look_up(struct host_name *host)
{
    host->asked_ms = session_now_ms();
    if (net_lookup_start(&host->lookup, host->resolver->loop, host->name, 0, on_answer, host) != QVT_OK) {
        command_end_without_memory();
    }
}

static struct host_name *find_name(struct host_resolver *resolver, const char *name, uint64_t incarnation)
{
    for (struct list *node = resolver->names.next; node != &resolver->names; node = node->next) {
        struct host_name *host = LIST_ENTRY(node, struct host_name, node);
        if (host->incarnation == incarnation && strcmp(host->name, name) == 0) {
            return host;
        }
    }

    struct host_name *host = malloc(sizeof *host);
    if (host == NULL) {
        command_end_without_memory();
    }

    *host = (struct host_name){.resolver = resolver, .incarnation = incarnation};
    memcpy(host->name, name, strlen(name) + 1);
    list_push_back(&resolver->names, &host->node);
    look_up(host);
    return host;
}

static bool read_ip(int family, const char *text, char ip[INET6_ADDRSTRLEN])
{
    struct in6_addr bytes;
    return inet_pton(family, text, &bytes) == 1 && inet_ntop(family, &bytes, ip, INET6_ADDRSTRLEN) != NULL;
}

/* NULL: the silo has no name, and its IP address was written. */
static struct host_name *find_host(struct host_resolver *resolver, const qvt_found_silo *silo,
                                   char ip[INET6_ADDRSTRLEN])
{
    char name[ADDRESS_TEXT_MAX + 1];
    name[address_normalize(qvt_slice_text(silo->address), name)] = '\0';
    if (read_ip(AF_INET, name, ip) || read_ip(AF_INET6, name, ip)) {
        return NULL;
    }
    return find_name(resolver, name, silo->incarnation);
}

enum host_state host_resolver_find(struct host_resolver *resolver, const qvt_found_silo *silo, bool is_failing,
                                   char ip[INET6_ADDRSTRLEN])
{
    struct host_name *host = find_host(resolver, silo, ip);
    if (host == NULL) {
        return HOST_KNOWN;
    }

    const bool is_known = host->ip[0] != '\0';
    const int64_t age_ms = session_now_ms() - host->asked_ms;
    host->is_used = true;
    if (host->lookup == NULL && age_ms >= (is_known && !is_failing ? REFRESH_MS : RETRY_MS)) {
        look_up(host);
    }

    memcpy(ip, host->ip, sizeof host->ip);
    if (is_known) {
        return HOST_KNOWN;
    }
    return !host->has_failed && age_ms < FIRST_LOOKUP_WAIT_MS ? HOST_PENDING : HOST_UNKNOWN;
}

bool host_resolver_recheck(struct host_resolver *resolver, const qvt_found_silo *silo, bool is_failing)
{
    char ip[INET6_ADDRSTRLEN];
    struct host_name *host = find_host(resolver, silo, ip);
    if (host == NULL) {
        return false;
    }

    host->drop_rule = is_failing ? DROP_ALWAYS : DROP_IF_NAME_IS_GONE;
    (void)host_resolver_find(resolver, silo, true, ip);
    return true;
}

void host_resolver_forget_unused(struct host_resolver *resolver)
{
    for (struct list *node = resolver->names.next, *next; node != &resolver->names; node = next) {
        struct host_name *host = LIST_ENTRY(node, struct host_name, node);
        next = node->next;
        if (host->is_used || host->lookup != NULL) {
            host->is_used = false;
        } else {
            list_remove(node);
            free(host);
        }
    }
}

void host_resolver_deinit(struct host_resolver *resolver)
{
    for (struct list *node = resolver->names.next, *next; node != &resolver->names; node = next) {
        struct host_name *host = LIST_ENTRY(node, struct host_name, node);
        next = node->next;
        net_lookup_cancel(host->lookup);
        free(host);
    }
}
