#include "client/cli/commands/home_loads.h"

#include <inttypes.h>

#include "client/cli/output/show.h"
#include "client/cli/output/table.h"

typedef Quark__Version__V1__GetHomesResponse homes_response;

/* So many of the busiest slots, of the busiest actors and of the last moves are shown, unless the view is wide. */
#define FEW 5u

static size_t count_shown(size_t count)
{
    return count < FEW || table_columns() == TABLE_WIDE ? count : FEW;
}

/* A blank line sets the table off from the one above. */
static void begin_table(struct table *table, const char *const *header, bool has_rows)
{
    if (has_rows) {
        (void)fputc('\n', output());
        table_add_header(table, header);
    }
}

static void add_load(struct table *table, double threads)
{
    table_add_format(table, "%.1f%%", threads * 100);
}

static void print_silos(const homes_response *answer)
{
    static const char *const header[] = {"SILO", "LOAD", "THIS-TYPE", "WEIGHT", "OF-MEAN", "HEALTH"};
    struct table table = TABLE_INIT(6);
    begin_table(&table, header, true);
    for (size_t i = 0; i < answer->n_silos; i++) {
        const Quark__Version__V1__SiloSlots *silo = answer->silos[i];
        table_add(&table, silo->silo_id);
        if (silo->_load_case != QUARK__VERSION__V1__SILO_SLOTS___LOAD__NOT_SET) {
            add_load(&table, silo->load);
            add_load(&table, silo->type_load);
            table_add_format(&table, "%g", silo->weight);
            table_add_format(&table, "%.2f", silo->relative_load);
        } else {
            table_add(&table, "unknown");
            table_add(&table, "");
            table_add(&table, "");
            table_add(&table, "");
        }
        table_add_styled(&table, STYLE_WARNING, "%s", silo->unhealthy ? "unhealthy" : "");
    }
    table_print(&table, output());
}

static void print_hottest(const homes_response *answer)
{
    static const char *const slot_header[] = {"HOT-SLOT", "SILO", "LOAD"};
    static const char *const actor_header[] = {"HOT-ACTOR", "SLOT", "SILO", "LOAD"};
    struct table slots = TABLE_INIT(3), actors = TABLE_INIT(4);
    begin_table(&slots, slot_header, answer->n_hot_slots > 0);
    for (size_t i = 0; i < count_shown(answer->n_hot_slots); i++) {
        table_add_format(&slots, "%" PRIu32, answer->hot_slots[i]->slot);
        table_add(&slots, answer->hot_slots[i]->silo_id);
        add_load(&slots, answer->hot_slots[i]->load);
    }
    table_print(&slots, output());
    begin_table(&actors, actor_header, answer->n_hot_actors > 0);
    for (size_t i = 0; i < count_shown(answer->n_hot_actors); i++) {
        table_add(&actors, answer->hot_actors[i]->actor_id);
        table_add_format(&actors, "%" PRIu32, answer->hot_actors[i]->slot);
        table_add(&actors, answer->hot_actors[i]->silo_id);
        add_load(&actors, answer->hot_actors[i]->load);
    }
    table_print(&actors, output());
}

static void print_last_moves(const homes_response *answer)
{
    static const char *const header[] = {"MOVED", "FROM", "TO", "SLOTS", "REASON"};
    struct table table = TABLE_INIT(5);
    char room[12];
    begin_table(&table, header, answer->n_last_moves > 0);
    for (size_t i = 0; i < count_shown(answer->n_last_moves); i++) {
        const Quark__Version__V1__PastMove *move = answer->last_moves[i];
        table_add_age(&table, move->began_at);
        table_add(&table, move->from_silo_id);
        table_add(&table, move->to_silo_id);
        table_add_format(&table, "%" PRIu32, move->slots);
        table_add(&table, show_enum(&quark__version__v1__move_reason__descriptor, (int)move->reason, room));
    }
    table_print(&table, output());
}

void home_loads_print(const homes_response *answer)
{
    bool has_load = false;
    for (size_t i = 0; i < answer->n_silos; i++) {
        has_load |= answer->silos[i]->relative_load > 0 || answer->silos[i]->unhealthy;
    }
    if (answer->balance == QUARK__VERSION__V1__BALANCE__BALANCE_COUNT) {
        (void)fputs("The policy balances by count, so load and health move no slots.\n", output());
    }
    if (has_load) {
        print_silos(answer);
        print_hottest(answer);
    }
    if (has_load || table_columns() != TABLE_PLAIN) {
        print_last_moves(answer);
    }
}
