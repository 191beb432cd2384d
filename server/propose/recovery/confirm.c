#include "server/propose/recovery/confirm.h"

#include "base/check.h"
#include "server/mirror/recovery/writes.h"
#include "server/propose/audit.h"

/* `recent` has the writes since the last possible loss. */
static qvt_status put_entry_if_needed(struct draft *draft, const struct writes *recent, uint32_t event,
                                      struct change_key name)
{
    if (batch_has_overlay(draft->batch, name.kind, name.key) || draft_own_image(draft, name.kind, name.key) != NULL) {
        return QVT_OK;
    }

    QVT_TRY(audit_put_unchanged(draft, event, name));
    const size_t last = draft->change.put_count - 1;
    const struct audit_view entry = audit_view(draft->change.puts[last]);
    if (writes_cover(recent, &entry)) {
        draft_remove_put(draft, last);
    }
    return QVT_OK;
}

static qvt_status put_entries(struct draft *draft, uint32_t event, const struct change_key *names, size_t count)
{
    const struct batch *batch = draft->batch;
    draft->only_confirms = draft->change.put_count + draft->change.delete_count == 0;
    draft->audit = AUDIT_ALL;

    /* An entry must not create a cluster. */
    if (batch->may_have_lost_us == 0 || batch->head.revision == 0 || count == 0) {
        return QVT_OK;
    }

    struct writes recent = {.listed_us = 0};
    qvt_status status = writes_read_log(&recent, batch->mirror, batch->may_have_lost_us);
    for (size_t i = 0; status == QVT_OK && i < count; i++) {
        status = put_entry_if_needed(draft, &recent, event, names[i]);
    }
    writes_deinit(&recent);
    return status;
}

qvt_status confirm_put_entry(struct draft *draft, uint32_t event, struct change_key name)
{
    return put_entries(draft, event, &name, 1);
}

qvt_status confirm_record(struct draft *draft, uint32_t event, struct change_key name, struct proposal *out)
{
    while (draft->change.put_count > 0) {
        draft_remove_put(draft, draft->change.put_count - 1);
    }
    QVT_TRY(confirm_put_entry(draft, event, name));
    QVT_TRY(draft_commit(draft, event, out));

    struct image *record = batch_image(draft->batch, name.kind, name.key);
    out->image = record == NULL ? NULL : image_ref(record);
    return QVT_OK;
}

qvt_status confirm_policies(struct draft *draft, uint32_t event, const struct images *listed)
{
    struct change_key *names = arena_alloc(&draft->batch->memory, (listed->table.count + 1) * sizeof *names);
    if (names == NULL) {
        return QVT_NO_MEMORY;
    }

    const struct image *image;
    size_t cursor = 0, count = 0;
    while ((image = table_next(&listed->table, &cursor)) != NULL) {
        if (image_kind(image) == RECORD_KIND_POLICY) {
            names[count++] = (struct change_key){RECORD_KIND_POLICY, image_key(image)};
        }
    }
    return put_entries(draft, event, names, count);
}

qvt_status confirm_policy_list(struct draft *draft)
{
    const struct change_key all = {RECORD_KIND_SETTING, qvt_slice_text(POLICY_LIST_KEY)};
    return confirm_put_entry(draft, CHANGE_EVENT_POLICIES_APPLIED, all);
}
