#include "server/mirror/recovery/lost_store.h"

#include "server/mirror/audit.h"

int64_t mirror_lost_store_us(const struct mirror *mirror, int64_t now_us)
{
    /* A loss is noted only in a young store, so an old log needs no search. */
    struct audit_cursor cursor = audit_cursor_after(mirror, qvt_slice_make(NULL, 0));
    if (cursor.entry == NULL || now_us - audit_view(cursor.entry).time_us >= 2 * LOST_STORE_SHOWN_US) {
        return 0;
    }

    int64_t lost_us = 0;
    for (; cursor.entry != NULL; audit_cursor_advance(&cursor)) {
        /* An entry that a tracker has put back keeps its time. */
        const bool was_put_back = lost_us != 0 && audit_view(cursor.entry).time_us < lost_us;
        if (was_put_back || cursor.summary.event == CHANGE_EVENT_SNAPSHOT_RESTORED) {
            return 0;
        }
        if (lost_us == 0 && cursor.summary.event == LOST_STORE_EVENT) {
            lost_us = audit_view(cursor.entry).time_us;
        }
    }
    return now_us - lost_us < LOST_STORE_SHOWN_US ? lost_us : 0;
}

bool mirror_began_after(const struct mirror *mirror, int64_t time_us)
{
    struct audit_cursor cursor = audit_cursor_after(mirror, qvt_slice_make(NULL, 0));
    while (cursor.entry != NULL && audit_view(cursor.entry).time_us > time_us) {
        audit_cursor_advance(&cursor);
    }
    return cursor.entry == NULL;
}

bool mirror_was_lost_or_restored(const struct mirror *mirror)
{
    struct audit_cursor cursor = audit_cursor_after(mirror, qvt_slice_make(NULL, 0));
    for (; cursor.entry != NULL; audit_cursor_advance(&cursor)) {
        if (cursor.summary.event == LOST_STORE_EVENT || cursor.summary.event == CHANGE_EVENT_SNAPSHOT_RESTORED) {
            return true;
        }
    }
    return false;
}
