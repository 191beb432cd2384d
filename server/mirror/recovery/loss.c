#include "server/mirror/recovery/loss.h"

#include "base/check.h"

qvt_status loss_init(struct loss_view *loss, const struct mirror *before, const struct mirror *after, bool was_emptied)
{
    *loss = (struct loss_view){.before = before, .after = after, .was_emptied = was_emptied};

    const struct image *first = mirror_first_of_kind(after, RECORD_KIND_AUDIT);
    if (first != NULL && audit_view(first).number > 1) {
        loss->first_number = audit_view(first).number;
        loss->whole_since_us = image_origin(first).time_us;
    }

    QVT_TRY(audit_index_new(&loss->old_entries, before));
    return audit_index_new(&loss->new_entries, after);
}

void loss_deinit(struct loss_view *loss)
{
    table_deinit(&loss->old_entries);
    table_deinit(&loss->new_entries);
}

bool loss_lacks_entry(const struct loss_view *loss, const struct audit_view *entry)
{
    const bool is_trimmed = entry->number < loss->first_number || entry->time_us < loss->whole_since_us;
    return !is_trimmed && audit_index_find(&loss->new_entries, entry) == NULL;
}

bool loss_has_copy(const struct loss_view *loss, const struct audit_view *entry)
{
    const struct image *stored = audit_index_find(&loss->new_entries, entry);
    return stored != NULL && image_origin(stored).time_us != entry->time_us;
}

bool loss_is_new_entry(const struct loss_view *loss, const struct audit_view *entry)
{
    return audit_index_find(&loss->old_entries, entry) == NULL;
}
