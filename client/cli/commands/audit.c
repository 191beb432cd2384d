/* qvtctl audit */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/output/show.h"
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
