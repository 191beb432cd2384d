#include "server/control/silo_set.h"

/* Different incarnations have different hashes. So the table needs only the hashes, and all items are this one. */
static char present;

static bool matches_any(const void *item, const void *key)
{
    (void)item;
    (void)key;
    return true;
}

void silo_set_deinit(struct silo_set *set)
{
    table_deinit(&set->table);
}

qvt_status silo_set_add(struct silo_set *set, const struct silo_view *silo)
{
    if (!silo_set_has(set, silo)) {
        QVT_TRY(table_reserve(&set->table, 1));
        table_add(&set->table, table_hash_number(silo->incarnation), &present);
    }
    return QVT_OK;
}

bool silo_set_has(const struct silo_set *set, const struct silo_view *silo)
{
    return table_find(&set->table, table_hash_number(silo->incarnation), matches_any, NULL) != NULL;
}
