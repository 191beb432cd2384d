/* qvtctl status */
#include <inttypes.h>

#include "client/cli/ask.h"
#include "client/cli/output/show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/position.h"

static void add_position(struct table *table, const Quark__Version__V1__Position *position)
{
    if (position != NULL) {
        char text[POSITION_TEXT_MAX];
        (void)position_format(text, position->revision, position->token);
        table_add_pair(table, "store", position->store_id);
        table_add_pair(table, "position", text);
    }
}

static void add_count(struct table *table, const char *name, uint32_t count, enum style style)
{
    table_add(table, name);
    table_add_styled(table, count > 0 ? style : STYLE_PLAIN, "%u", (unsigned)count);
}

static void add_age(struct table *table, const Google__Protobuf__Duration *age)
{
    char room[24];
    if (age != NULL) {
        table_add(table, "age");
        table_add_styled(table, STYLE_WARNING, "%s: the store is out of reach", show_duration(age, room));
    }
}

static void add_expiry(struct table *table, const Quark__Version__V1__GetClusterStatusResponse *answer)
{
    static const char *const texts[] = {
        [QUARK__VERSION__V1__EXPIRY_PAUSE__EXPIRY_PAUSE_UNSPECIFIED] = "running",
        [QUARK__VERSION__V1__EXPIRY_PAUSE__EXPIRY_PAUSE_SILENT_SILOS] = "paused: too many leases lapsed at once",
        [QUARK__VERSION__V1__EXPIRY_PAUSE__EXPIRY_PAUSE_STORE_SILENT] = "paused: the store is out of reach",
        [QUARK__VERSION__V1__EXPIRY_PAUSE__EXPIRY_PAUSE_NEW_LEASES] =
            "running; every silo got a new lease, and some have sent no heartbeat since",
    };
    /* An older tracker says only whether there is a pause, and a newer one may have other reasons. */
    unsigned reason = answer->expiry_paused ? QUARK__VERSION__V1__EXPIRY_PAUSE__EXPIRY_PAUSE_SILENT_SILOS : 0;
    if (answer->expiry_pause > 0 && (size_t)answer->expiry_pause < sizeof texts / sizeof texts[0]) {
        reason = (unsigned)answer->expiry_pause;
    }
    char room[24];
    const Google__Protobuf__Duration *left = answer->expiry_pause_left;
    table_add(table, "expiry");
    table_add_styled(table, reason == 0 ? STYLE_PLAIN : STYLE_BAD, "%s%s%s", texts[reason],
                     left != NULL ? "; this state ends within " : "", left != NULL ? show_duration(left, room) : "");
}

static enum exit_code show(const void *message)
{
    const Quark__Version__V1__GetClusterStatusResponse *answer = message;
    struct table table = TABLE_INIT(2);
    add_position(&table, answer->position);
    add_age(&table, answer->age);
    for (size_t i = 0; i < answer->n_silos; i++) {
        char room[12];
        table_add_format(&table, "silos %s", show_silo_status((int)answer->silos[i]->status, room));
        table_add_format(&table, "%u", (unsigned)answer->silos[i]->silos);
    }
    add_count(&table, "suspect", answer->suspect_silos, STYLE_WARNING);
    add_count(&table, "unhealthy", answer->unhealthy_silos, STYLE_WARNING);
    add_count(&table, "actor types", answer->actor_types, STYLE_PLAIN);
    add_count(&table, "policies", answer->policies, STYLE_PLAIN);
    add_expiry(&table, answer);
    show_add_warnings(&table, answer->warnings, answer->n_warnings);
    return table_show(&table);
}

const struct command command_status = {
    .words = "status",
    .argument = "",
    .summary = "Show the state of a cluster: position, counts, expiry",
    .details = "A cluster that does not exist yet is shown as empty.\n",
    .question = {QUESTION(GET_CLUSTER_STATUS, get_cluster_status), NULL, show},
};
