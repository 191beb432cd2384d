/* qvtctl homes */
#include <inttypes.h>

#include "client/cli/output/output.h"
#include "client/cli/output/show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

typedef Quark__Version__V1__GetHomesResponse homes_response;

static enum exit_code show_silos(const homes_response *answer)
{
    static const char *const header[] = {"SILO", "VERSION", "SLOTS", "LEAVING", "ARRIVING", "PINNED", "NOTES"};
    struct table table = TABLE_INIT(7);
    char left[24];
    table_add_header(&table, header);
    for (size_t i = 0; i < answer->n_silos; i++) {
        const Quark__Version__V1__SiloSlots *silo = answer->silos[i];
        table_add(&table, silo->silo_id);
        table_add(&table, silo->version);
        table_add_format(&table, "%" PRIu32, silo->slots);
        table_add_format(&table, "%" PRIu32, silo->leaving);
        table_add_format(&table, "%" PRIu32, silo->arriving);
        table_add_format(&table, "%" PRIu32, silo->pinned);
        if (silo->lease_left != NULL) {
            table_add_styled(&table, STYLE_WARNING, "ended; lease over in %s", show_duration(silo->lease_left, left));
        } else {
            table_add(&table, "");
        }
    }
    return table_show(&table);
}

/* Hundreds of slots move at a time, so only the wide view lists the moves that go well. */
static void print_moves(const homes_response *answer)
{
    static const char *const header[] = {"SLOT", "FROM", "TO", "NOTES"};
    static const char *const NOTES[2][2] = {{"", "cancelled"}, {"overdue", "overdue,cancelled"}};
    struct table table = TABLE_INIT(4);
    for (size_t i = 0; i < answer->n_moves; i++) {
        const Quark__Version__V1__SlotMove *move = answer->moves[i];
        if (!move->overdue && !move->cancelled && table_columns() != TABLE_WIDE) {
            continue;
        }
        if (table.cell_count == 0) {
            table_add_header(&table, header);
        }
        table_add_format(&table, "%" PRIu32, move->slot);
        table_add(&table, move->from_silo_id);
        table_add(&table, move->to_silo_id);
        table_add_styled(&table, STYLE_WARNING, "%s", NOTES[move->overdue != 0][move->cancelled != 0]);
    }
    table_print(&table, output());
}

static void print_waiting(const homes_response *answer)
{
    struct table table = TABLE_INIT(2);
    char left[24];
    if (answer->unheld_slots > 0) {
        table_add(&table, "without holder");
        table_add_styled(&table, STYLE_WARNING, "%" PRIu32 " slots", answer->unheld_slots);
    }
    table_add_pair(&table, "waits for", answer->waits_for);
    table_add_pair(&table, "hold ends in", answer->hold_left == NULL ? "" : show_duration(answer->hold_left, left));
    table_print(&table, output());
}

static enum exit_code show_homes(const void *message)
{
    enum exit_code code = show_silos(message);
    if (code == EXIT_DONE && !table_has_names_only()) {
        print_moves(message);
        print_waiting(message);
    }
    return code;
}

const struct command command_homes = {
    .words = "homes",
    .argument = "TYPE",
    .summary = "Show which silos hold the 1,024 slots of an actor type with homes",
    .details = "Also lists the moves that are overdue or cancelled. `--output wide` lists all moves.\n",
    .question = {QUESTION(GET_HOMES, get_homes), "silos", show_homes},
    .argument_field = "actor_type",
};
