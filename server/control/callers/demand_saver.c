/* Decides when the callers are read and saved.
 *
 * The tracker reads the saved parts before it writes any. Its first part has all callers, and replaces what earlier
 * processes saved. Later parts have only news. When those have grown too large, it begins with a first part again.
 *
 * A shared store has one part, which any tracker may replace. So each tracker reads that part regularly, adds it to its
 * own finds, and saves again if the part lacks some. This also mends a loss of data.
 *
 * If the store fails, the tracker goes on counting, and tries again later. It logs the first failure, and the next
 * success. */
#include "server/control/callers/demand_saver.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "server/mirror/rollouts/service.h"
#include "server/control/callers/demand_part.h"

/* Even a small write costs some pages and an fsync. So only a burst of writes may follow each other quickly. */
#define QUICK_PAUSE_US INT64_C(20000)
#define STEADY_PAUSE_US INT64_C(2000000)
#define BURST_WRITES 20

#define RETRY_US INT64_C(5000000)
#define SHARED_READ_EVERY_US INT64_C(30000000)
#define SHARED_RENEW_EVERY_US INT64_C(86400000000)

/* The later parts may be this much larger than the first one. */
enum { LATER_EXTRA_BYTES = 64 << 10 };

static bool is_shared(const struct demand *demand)
{
    return store_is_shared(demand->context.store);
}

static bool may_save(const struct demand *demand)
{
    if (!store_can_save(demand->context.store)) {
        return false;
    }

    const struct mirror *mirror = replica_mirror(demand->context.replica);
    if (is_shared(demand)) {
        return mirror_has_services(mirror);
    }
    return mirror_head(mirror)->revision > 0;
}

void demand_saver_notice(struct demand *demand, const struct demand_caller *caller)
{
    demand->saver.has_news |= demand_part_is_due(demand, caller);
}

void demand_saver_start_over(struct demand_saver *saver)
{
    saver->next_part = 0;
    saver->has_news |= saver->has_written;
}

/* ---- the log ---- */

void demand_saver_use_log(struct demand_saver *saver, const struct log *log, const char *cluster)
{
    saver->log = log;
    saver->cluster = cluster;
}

static void log_outcome(struct demand_saver *saver, qvt_status status, const char *why)
{
    const bool is_failing = status != QVT_OK;
    if (saver->log == NULL || saver->is_failing == is_failing) {
        return;
    }

    saver->is_failing = is_failing;
    if (is_failing) {
        log_write(saver->log, LOG_WARN, "callers not saved", log_text("cluster", saver->cluster),
                  log_text("code", qvt_status_name(status)), log_optional("why", qvt_slice_text(why)));
    } else {
        log_write(saver->log, LOG_INFO, "callers saved again", log_text("cluster", saver->cluster));
    }
}

/* ---- reading ---- */

/* Adds the parts to the demand, and finds out whether they lack a caller. */
static qvt_status merge_parts(struct demand *demand, const struct store_value *parts, size_t count)
{
    struct demand_caller *caller;
    for (size_t cursor = 0; (caller = table_next(&demand->callers, &cursor)) != NULL;) {
        caller->saved_window = 0;
    }

    for (size_t i = 0; i < count; i++) {
        QVT_TRY(demand_part_read(demand, replica_mirror(demand->context.replica), parts[i].value));
    }

    demand->saver.has_news = false;
    for (size_t cursor = 0; (caller = table_next(&demand->callers, &cursor)) != NULL;) {
        demand_saver_notice(demand, caller);
    }
    return QVT_OK;
}

static void on_read(void *data, qvt_status status, const struct store_value *parts, size_t count)
{
    struct demand *demand = data;
    struct demand_saver *saver = &demand->saver;
    const int64_t now_us = store_monotonic_us(demand->context.store);

    uint64_t hash = 0;
    for (size_t i = 0; i < count; i++) {
        hash = table_hash(parts[i].value, hash);
    }
    if (status == QVT_OK && (!saver->has_read || hash != saver->known_hash)) {
        saver->known_hash = hash;
        status = merge_parts(demand, parts, count);
    }

    saver->is_waiting = false;
    saver->has_read = status == QVT_OK || status == QVT_DATA_LOSS;
    if (!saver->has_read) {
        saver->read_us = now_us + RETRY_US;
    } else if (is_shared(demand)) {
        saver->read_us = now_us + SHARED_READ_EVERY_US;
        saver->has_news |= saver->renew_us <= now_us && demand->builds.find_count > 0;
    } else {
        saver->read_us = INT64_MAX;
    }

    if (!saver->has_read && saver->has_news) {
        log_outcome(saver, status, "the callers that were saved before cannot be read");
    } else if (saver->has_read && !saver->has_news) {
        log_outcome(saver, QVT_OK, ""); /* another tracker may have saved them */
    }
}

/* ---- writing ---- */

static void on_written(void *data, qvt_status status, const char *why)
{
    struct demand *demand = data;
    demand->saver.is_waiting = false;
    log_outcome(&demand->saver, status, why);
    if (status != QVT_OK) {
        demand_saver_start_over(&demand->saver);
        demand->saver.write_us = store_monotonic_us(demand->context.store) + RETRY_US;
    }
}

static void write_part(struct demand *demand, enum demand_part_kind kind, int64_t wall_us)
{
    struct demand_saver *saver = &demand->saver;
    struct buf part = BUF_INIT;
    const qvt_status status = demand_part_write(demand, kind, wall_us, &part);

    if (kind == DEMAND_PART_NEWS) {
        saver->later_bytes += part.len;
    } else {
        saver->next_part = 0;
        saver->first_bytes = part.len;
        saver->later_bytes = 0;
    }
    saver->known_hash = table_hash(buf_slice(&part), 0);
    saver->has_news = false;
    saver->has_written = true;
    saver->is_waiting = true;

    if (status == QVT_OK) {
        replica_save(demand->context.replica, saver->next_part++, buf_slice(&part), on_written, demand);
    } else {
        on_written(demand, status, "");
    }
    buf_deinit(&part);
}

static void write_news(struct demand *demand, int64_t now_us)
{
    struct demand_saver *saver = &demand->saver;
    saver->paced_us = later_of(saver->paced_us, now_us) + STEADY_PAUSE_US;
    saver->write_us = later_of(now_us + QUICK_PAUSE_US, saver->paced_us - BURST_WRITES * STEADY_PAUSE_US);
    saver->renew_us = now_us + SHARED_RENEW_EVERY_US;

    const int64_t wall_us = demand_now_us(demand);
    const bool may_add =
        !is_shared(demand) && saver->next_part > 0 && saver->later_bytes < saver->first_bytes + LATER_EXTRA_BYTES;
    write_part(demand, may_add ? DEMAND_PART_NEWS : DEMAND_PART_ALL, wall_us);
}

void demand_saver_finish(struct demand *demand)
{
    const struct demand_saver *saver = &demand->saver;
    if (may_save(demand) && !is_shared(demand) && saver->has_read && (saver->has_news || saver->has_written)) {
        write_part(demand, DEMAND_PART_FINAL, demand_now_us(demand));
    }
}

/* ---- turns ---- */

void demand_saver_turn(struct demand *demand, int64_t now_us)
{
    if (demand_saver_deadline_us(demand) > now_us) {
        return;
    }

    if (demand->saver.read_us <= now_us) {
        demand->saver.is_waiting = true;
        replica_read_saved(demand->context.replica, on_read, demand);
    } else {
        write_news(demand, now_us);
    }
}

int64_t demand_saver_deadline_us(const struct demand *demand)
{
    const struct demand_saver *saver = &demand->saver;
    if (saver->is_waiting || !may_save(demand)) {
        return INT64_MAX;
    }

    if (saver->has_read && saver->has_news) {
        return earlier_of(saver->read_us, saver->write_us);
    }
    return saver->read_us;
}

/* ---- waiting for the first read ---- */

struct gathering {
    exchange_on_done on_done;
    void *data;
};

static void on_gathered(void *data, qvt_status status, const struct store_value *parts, size_t count)
{
    const struct gathering gathering = *(struct gathering *)data;
    (void)status;
    (void)parts;
    (void)count;

    free(data);
    gathering.on_done(gathering.data, QVT_OK);
}

void demand_saver_gather(struct demand *demand, exchange_on_done on_done, void *data)
{
    const bool lacks_saved_callers = !is_shared(demand) && !demand->saver.has_read;
    if (lacks_saved_callers) {
        demand_saver_turn(demand, store_monotonic_us(demand->context.store));
    }
    if (!lacks_saved_callers || !demand->saver.is_waiting) {
        exchange_ask(&demand->exchange, on_done, data);
        return;
    }

    struct gathering *gathering = malloc(sizeof *gathering);
    if (gathering == NULL) {
        on_done(data, QVT_NO_MEMORY);
        return;
    }

    /* The store answers in order, so this read ends after the one that restores the callers. */
    *gathering = (struct gathering){on_done, data};
    replica_read_saved(demand->context.replica, on_gathered, gathering);
}
