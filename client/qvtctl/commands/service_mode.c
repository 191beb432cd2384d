#include "client/qvtctl/commands/service_mode.h"

#include <ctype.h>
#include <string.h>

#include "base/utf8.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/cli/output/show.h"
#include "quark/version/v1/policy.fields.h"

enum { NAMED_TYPES_MAX = 5 };

/* The first actor types of a service. The names are borrowed from the lookup. */
struct service_types {
    const char *names[NAMED_TYPES_MAX];
    size_t count;
    bool has_more;
};

/* NULL: this call has failed, or an earlier one. */
static const void *ask_for_list(struct service_lookup *lookup, const struct rpc *rpc)
{
    if (lookup->has_failed) {
        return NULL;
    }

    const void *list = ask_tracker(lookup->session, rpc, ask_new_request(lookup->session, rpc));
    lookup->has_failed = list == NULL;
    return list;
}

static bool is_service(struct service_lookup *lookup, const char *name)
{
    if (lookup->services == NULL) {
        lookup->services = ask_for_list(lookup, &rpc_list_services);
    }

    for (size_t i = 0; lookup->services != NULL && i < lookup->services->n_services; i++) {
        if (strcmp(lookup->services->services[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

static void add_type(struct service_types *types, const char *name)
{
    for (size_t i = 0; i < types->count; i++) {
        if (strcmp(types->names[i], name) == 0) {
            return;
        }
    }

    if (types->count < NAMED_TYPES_MAX) {
        types->names[types->count++] = name;
    } else {
        types->has_more = true;
    }
}

/* A range also sets the mode. */
static bool sets_mode(const policy_message *policy)
{
    return (int)policy->mode != COMPATIBILITY_MODE_UNSPECIFIED || policy->range[0] != '\0';
}

/* Returns the types for which the policy's mode was meant. There are none unless the mode is ignored. */
static struct service_types find_meant_types(struct service_lookup *lookup, const policy_message *policy)
{
    const struct service_types none = {.count = 0};
    if (policy == NULL || !sets_mode(policy) || policy->actor_type[0] == '\0' ||
        !is_service(lookup, policy->actor_type)) {
        return none;
    }

    if (lookup->silos == NULL) {
        lookup->silos = ask_for_list(lookup, &rpc_list_silos);
    }

    struct service_types types = none;
    for (size_t i = 0; lookup->silos != NULL && i < lookup->silos->n_silos; i++) {
        const Quark__Version__V1__SiloInfo *silo = lookup->silos->silos[i];
        for (size_t j = 0; j < silo->n_actor_type_versions; j++) {
            const char *type = silo->actor_type_versions[j]->key;
            if (strcmp(type, policy->actor_type) == 0) {
                return none;
            }
            if (strcmp(silo->service, policy->actor_type) == 0) {
                add_type(&types, type);
            }
        }
    }
    return types;
}

bool service_mode_is_ignored(struct service_lookup *lookup, const policy_message *policy)
{
    return find_meant_types(lookup, policy).count > 0;
}

/* Writes the flags that set the policy's mode. */
static void write_mode_flags(char *out, size_t size, const policy_message *policy)
{
    char room[12];
    (void)utf8_format(out, size, "--mode %s", show_mode(policy, room));
    for (char *letter = out; *letter != '\0'; letter++) {
        *letter = (char)tolower((unsigned char)*letter);
    }

    if (policy->range[0] != '\0') {
        (void)utf8_append(out, size, " --range %s", UTF8_WORD(qvt_slice_text(policy->range)));
    }
}

void service_mode_warn(struct service_lookup *lookup, const policy_message *policy)
{
    const struct service_types types = find_meant_types(lookup, policy);
    if (types.count == 0) {
        return;
    }

    char names[256] = "";
    for (size_t i = 0; i < types.count; i++) {
        (void)utf8_append(names, sizeof names, "%s%s", i > 0 ? ", " : "", UTF8_SHORT_TEXT(types.names[i]));
    }

    char flags[256];
    write_mode_flags(flags, sizeof flags, policy);
    report_notice("warning: a mode has no effect on the service '%s'; set it for each of its actor types (%s%s), as in "
                  "`qvtctl policy update %s %s`",
                  UTF8_SHORT_TEXT(policy->actor_type), names, types.has_more ? " and more" : "",
                  UTF8_WORD(qvt_slice_text(types.names[0])), flags);
}
