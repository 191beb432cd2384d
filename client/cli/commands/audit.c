/* qvtctl audit, floor get and floor set */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/ask.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/output/show.h"
#include "client/cli/value.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

static enum exit_code show_entries(const void *message)
{
    static const char *const header[] = {"NUMBER", "TIME", "WHO", "WHAT", "RECORD", "FORCED", "WHY"};
    const Quark__Version__V1__ListAuditEntriesResponse *answer = message;
    struct table table = TABLE_INIT(7);
    char event[12], kind[12], time[SHOW_TIME_MAX];
    table_add_header(&table, header);
    for (size_t i = 0; i < answer->n_entries; i++) {
        const Quark__Version__V1__AuditEntry *entry = answer->entries[i];
        table_add_format(&table, "%" PRIu64, entry->number);
        table_add(&table, show_time(entry->time, time));
        table_add(&table, entry->who);
        table_add(&table, show_enum(&quark__version__v1__change_event__descriptor, (int)entry->event, event));
        bool is_number = entry->kind == QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_ROLLOUT;
        table_add_format(&table, "%s %s",
                         show_enum(&quark__version__v1__record_kind__descriptor, (int)entry->kind, kind),
                         entry->key + (is_number ? strspn(entry->key, "0") : 0));
        table_add(&table, entry->forced ? "yes" : "");
        table_add(&table, entry->why);
    }
    return table_show(&table);
}

static const struct flag list_flags[] = {
    {"--after", "NUMBER", "only entries after this one", .field = "after"},
    {.name = NULL},
};

const struct command command_audit_list = {
    .words = "audit",
    .argument = "",
    .summary = "List who made which administrative change, the oldest first",
    .details = "`--output json` exports the entries with the records before and after each change.\n",
    .flags = list_flags,
    .question = {QUESTION(LIST_AUDIT_ENTRIES, list_audit_entries), "entries", show_entries},
};

/* ---- the floor of state schemas ---- */

static enum exit_code set_floor(const struct invocation *invocation)
{
    struct flag_parse parse = {.memory = invocation->memory};
    static const struct flag floor = {.name = "NUMBER"};
    if (invocation->argument_count != 2) {
        return report(EXIT_USAGE, "floor set: give the actor type and the number of the schema");
    }
    struct place place = place_of(invocation->memory, invocation->request, "state_floor");
    return value_read(&parse, &floor, place, invocation->arguments[1])
               ? ask(invocation->settings, &invocation->command->question, invocation->request)
               : report(EXIT_USAGE, "%s", parse.error);
}

static enum exit_code show_floor(const void *message)
{
    const Quark__Version__V1__SetStateFloorResponse *answer = message;
    if (answer->state == NULL || answer->state->state_floor == 0) {
        puts("every silo of the type is offered, whatever states it can read");
    } else {
        printf("silos of %s must read states of schema %u\n", answer->state->actor_type,
               (unsigned)answer->state->state_floor);
    }
    return EXIT_DONE;
}

static enum exit_code show_state(const void *message)
{
    const Quark__Version__V1__ActorTypeState *state =
        ((const Quark__Version__V1__GetActorTypeStateResponse *)message)->state;
    struct table table = TABLE_INIT(2);
    if (state == NULL) {
        puts("this type has no floor, and never had a rollout");
        return EXIT_DONE;
    }
    table_add(&table, "state floor");
    if (state->state_floor > 0) {
        table_add_format(&table, "%u", (unsigned)state->state_floor);
    } else {
        table_add(&table, "none");
    }
    table_add_pair(&table, "current version", state->current_version);
    for (size_t i = 0; i < state->n_rolled_back_versions; i++) {
        table_add_pair(&table, "rolled back", state->rolled_back_versions[i]);
    }
    return table_show(&table);
}

const struct command command_floor_get = {
    .words = "floor get",
    .argument = "TYPE",
    .summary = "Show which state schema every silo of an actor type must be able to read",
    .details = "Also shows the type's current version, and the versions that were rolled back.\n",
    .question = {QUESTION(GET_ACTOR_TYPE_STATE, get_actor_type_state), NULL, show_state},
    .argument_field = "actor_type",
};

const struct command command_floor_set = {
    .words = "floor set",
    .argument = "TYPE NUMBER",
    .takes_more = true,
    .summary = "Set which state schema every silo of an actor type must be able to read",
    .details =
        "A rollout raises this number when it completes. Silos that cannot read the schema get no callers. 0: every "
        "silo is offered.\n",
    .flags = command_audit_flags,
    .question = {QUESTION(SET_STATE_FLOOR, set_state_floor), NULL, show_floor},
    .argument_field = "actor_type",
    .run = set_floor,
};
