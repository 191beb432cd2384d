#include "client/cli/what_if.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/value.h"

const struct flag what_if_flags[] = {
    {"--assume-silo", "TYPE=VERSION,...", "what if there were one more silo with each of these",
     OPTION(STRING, struct what_if, added)},
    {"--assume-mode", "TYPE=MODE,...", "what if the policies of these types had these compatibility modes",
     OPTION(STRING, struct what_if, modes)},
    {"--assume-share", "TYPE=SHARE,...", "what if the rollouts of these types had these shares, such as 50%",
     OPTION(STRING, struct what_if, shares)},
    {.name = NULL},
};

/* Reads one entry, TYPE=VALUE, into the request. False: parse->error says why not. */
typedef bool read_entry(struct flag_parse *parse, const struct flag *flag, char *entry);

/* Cuts "TYPE=VALUE" in two. An actor type may contain '='. NULL: there is no value. */
static char *cut_value(struct flag_parse *parse, const struct flag *flag, char *entry)
{
    char *equals = strrchr(entry, '=');
    if (equals == NULL || equals == entry || equals[1] == '\0') {
        (void)flags_fail(parse, "%s: '%.64s' is not %.*s", flag->name, entry, (int)strcspn(flag->value, ","),
                         flag->value);
        return NULL;
    }
    *equals = '\0';
    return equals + 1;
}

static bool add_silo(struct flag_parse *parse, const struct flag *flag, char *entry)
{
    struct place place = place_of(parse->memory, parse->request, "added_silos");
    ProtobufCMessage *silo = place_message(parse->memory, place.descriptor);
    char *silo_id = command_alloc(parse->memory, 32);
    (void)snprintf(silo_id, 32, "what-if-%zu", place.index + 1);
    *(char **)place_of(parse->memory, silo, "silo_id").member = silo_id;
    *(ProtobufCMessage **)place.member = silo;
    return value_read(parse, flag, place_of(parse->memory, silo, "actor_type_versions"), entry);
}

static bool set_mode(struct flag_parse *parse, const struct flag *flag, char *entry)
{
    struct place place = place_of(parse->memory, parse->request, "policies");
    ProtobufCMessage *policy = place_message(parse->memory, place.descriptor);
    char *mode = cut_value(parse, flag, entry);
    *(ProtobufCMessage **)place.member = policy;
    *(char **)place_of(parse->memory, policy, "actor_type").member = entry;
    return mode != NULL && value_read(parse, flag, place_of(parse->memory, policy, "mode"), mode);
}

static bool set_share(struct flag_parse *parse, const struct flag *flag, char *entry)
{
    struct place place = place_of(parse->memory, parse->request, "shares");
    ProtobufCMessage *assumed = place_message(parse->memory, place.descriptor);
    char *share = cut_value(parse, flag, entry);
    uint32_t *basis_points = place_of(parse->memory, assumed, "basis_points").member;
    *(ProtobufCMessage **)place.member = assumed;
    *(char **)place_of(parse->memory, assumed, "actor_type").member = entry;
    if (share == NULL) {
        return false;
    }
    const char *end = value_percentage(share, basis_points);
    return (end != NULL && *end == '\0') ||
           flags_fail(parse, "%s: '%.64s' is not a share such as 50%%", flag->name, share);
}

static bool read_list(struct flag_parse *parse, const struct flag *flag, char *list, read_entry *read)
{
    char *rest = NULL;
    for (char *entry = list != NULL ? strtok_r(list, ",", &rest) : NULL; entry != NULL;
         entry = strtok_r(NULL, ",", &rest)) {
        if (!read(parse, flag, entry)) {
            return false;
        }
    }
    return true;
}

enum exit_code what_if_read(const struct invocation *invocation)
{
    const struct what_if *options = invocation->options;
    struct flag_parse parse = {.memory = invocation->memory, .request = invocation->request};
    bool is_read = read_list(&parse, &what_if_flags[0], options->added, add_silo) &&
                   read_list(&parse, &what_if_flags[1], options->modes, set_mode) &&
                   read_list(&parse, &what_if_flags[2], options->shares, set_share);
    return is_read ? EXIT_DONE : report(EXIT_USAGE, "%s", parse.error);
}
