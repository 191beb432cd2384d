/* Checks the invariants of the mirror and of homes after each call that changes records. */
#include "server/mirror/homes/invariants.h"
#include "server/mirror/invariants.h"
#include "server/mirror/state.h"
#include "tests/invariants/report.h"

/* Some tests fill a mirror with thousands of records. To read all of them after each step would take minutes. So a
 * large mirror is read at intervals, which grow with its size. Each of its changes is still checked. */
enum { LARGE_MIRROR_RECORDS = 500, RECORDS_A_STEP = 8 };

/* The linker's --wrap gives these names. */
qvt_status __real_mirror_load_end(struct mirror *mirror, const struct position *head);
qvt_status __wrap_mirror_load_end(struct mirror *mirror, const struct position *head);
qvt_status __real_mirror_apply(struct mirror *mirror, struct change *change, int64_t now_us);
qvt_status __wrap_mirror_apply(struct mirror *mirror, struct change *change, int64_t now_us);
qvt_status __real_mirror_replace_with_empty(struct mirror **out, struct mirror *mirror, struct change *change,
                                            int64_t now_us);
qvt_status __wrap_mirror_replace_with_empty(struct mirror **out, struct mirror *mirror, struct change *change,
                                            int64_t now_us);
qvt_status __real_mirror_put_record(struct mirror *mirror, struct image *image);
qvt_status __wrap_mirror_put_record(struct mirror *mirror, struct image *image);
void __real_mirror_drop_record(struct mirror *mirror, uint32_t kind, qvt_slice key);
void __wrap_mirror_drop_record(struct mirror *mirror, uint32_t kind, qvt_slice key);

static bool is_check_due(const struct mirror *mirror)
{
    static size_t steps;
    if (mirror->table.count < LARGE_MIRROR_RECORDS) {
        return true;
    }

    steps++;
    if (steps * RECORDS_A_STEP < mirror->table.count) {
        return false;
    }
    steps = 0;
    return true;
}

static void check_records(const struct mirror *mirror)
{
    invariants_report(mirror_check_invariants(mirror));
    invariants_report(homes_check_invariants(mirror));
}

qvt_status __wrap_mirror_load_end(struct mirror *mirror, const struct position *head)
{
    QVT_TRY(__real_mirror_load_end(mirror, head));
    check_records(mirror);
    return QVT_OK;
}

qvt_status __wrap_mirror_apply(struct mirror *mirror, struct change *change, int64_t now_us)
{
    const char *broken_by_change = homes_check_change(mirror, change);
    const qvt_status status = __real_mirror_apply(mirror, change, now_us);

    if (status == QVT_OK) {
        invariants_report(broken_by_change);
        invariants_report(mirror_check_applied(mirror, change));
    }
    if (is_check_due(mirror)) {
        check_records(mirror);
    }
    return status;
}

qvt_status __wrap_mirror_replace_with_empty(struct mirror **out, struct mirror *mirror, struct change *change,
                                            int64_t now_us)
{
    QVT_TRY(__real_mirror_replace_with_empty(out, mirror, change, now_us));
    invariants_report(mirror_check_applied(*out, change));
    check_records(*out);
    return QVT_OK;
}

/* These two mix the records of two histories, so the invariants of homes do not apply. */

qvt_status __wrap_mirror_put_record(struct mirror *mirror, struct image *image)
{
    const qvt_status status = __real_mirror_put_record(mirror, image);
    if (is_check_due(mirror)) {
        invariants_report(mirror_check_invariants(mirror));
    }
    return status;
}

void __wrap_mirror_drop_record(struct mirror *mirror, uint32_t kind, qvt_slice key)
{
    __real_mirror_drop_record(mirror, kind, key);
    if (is_check_due(mirror)) {
        invariants_report(mirror_check_invariants(mirror));
    }
}
