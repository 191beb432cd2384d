/* Measures how busy the slots and actors of a host are, and writes the contract's LoadReport.
 *
 * A call only adds its time to its slot and its actor (actor.c). Each report turns the sums of the slots into averages.
 * The silo averages, not the tracker. So a report may be lost or repeated, and a tracker that starts needs no
 * history. */
#include "base/check.h"
#include "base/minmax.h"
#include "base/wire.h"
#include "client/lib/host/homes/state.h"
#include "rules/homes/home_load.h"

/* The search for the busiest actors looks only at the busiest slots. In each, it looks at this many of the most
 * recently called actors. */
#define ACTORS_LOOKED_AT 256u

/* ---- averages ---- */

/* The sums over all slots. */
struct totals {
    double load;
    double calls_per_minute;
    uint64_t term_sum;
    int64_t measured_us; /* how long the newest slot has been measured */
};

/* A new slot is measured from the first report after its arrival. */
static void average_slot(struct slot *slot, int64_t passed_us, struct totals *totals)
{
    struct slot_load *load = &slot->load;
    if (slot->phase < SLOT_HELD || !load->is_measured) {
        *load = (struct slot_load){.is_measured = slot->phase >= SLOT_HELD};
        return;
    }

    const int64_t kept_us = shorter_of(load->measured_us, LOAD_FADE_US);
    const double span_s = (double)(kept_us + passed_us) / 1e6, kept_s = (double)kept_us / 1e6;
    load->average = (float)((load->average * kept_s + (double)load->busy_us) / span_s);
    load->calls_per_s = (float)((load->calls_per_s * kept_s + load->calls) / span_s);
    load->measured_us += passed_us;
    load->busy_us = load->calls = 0;

    totals->load += load->average;
    totals->calls_per_minute += 60.0 * load->calls_per_s;
    totals->term_sum += slot->record.term;
    totals->measured_us = shorter_of(load->measured_us, totals->measured_us);
}

/* ---- the busiest actors ---- */

/* The items with the highest loads, the highest first. */
struct ranking {
    uint32_t count;
    struct ranked {
        const void *item;
        double load;
    } list[HOME_LOAD_ACTORS_MAX + 1];
};

static void rank_item(struct ranking *ranking, const void *item, double load)
{
    uint32_t at = ranking->count;
    for (; at > 0 && ranking->list[at - 1].load < load; at--) {
        ranking->list[at] = ranking->list[at - 1];
    }

    ranking->list[at] = (struct ranked){item, load};
    if (ranking->count < HOME_LOAD_ACTORS_MAX) {
        ranking->count++;
    }
}

/* The calls of an actor that has just started are spread over the same time as those of its slot. */
static void rank_actors(struct ranking *actors, const struct slot *slot, int64_t now_us)
{
    const int64_t least_us = shorter_of(slot->load.measured_us, LOAD_FADE_US);
    struct list *node = slot->actors.prev;
    for (uint32_t i = 0; i < ACTORS_LOOKED_AT && node != &slot->actors; i++, node = node->prev) {
        const struct actor *actor = LIST_ENTRY(node, struct actor, in_slot);
        const int64_t age_us = now_us - actor->busy_since_us;
        const double load = (double)actor->busy_us * 1e6 / (double)longer_of(age_us, least_us);
        if (load >= 1) {
            rank_item(actors, actor, min_double(load, slot->load.average));
        }
    }
}

/* ---- the report ---- */

static uint32_t whole(double number)
{
    return number < UINT32_MAX ? (uint32_t)number : UINT32_MAX;
}

static qvt_status write_actors(const struct ranking *slots, int64_t now_us, struct buf *out)
{
    struct ranking actors = {.count = 0};
    for (uint32_t i = 0; i < slots->count; i++) {
        rank_actors(&actors, slots->list[i].item, now_us);
    }

    for (uint32_t i = 0; i < actors.count; i++) {
        const struct actor *actor = actors.list[i].item;
        size_t offset;
        QVT_TRY(wire_open(out, TYPE_LOAD_FIELD_ACTORS, &offset));
        QVT_TRY(wire_put_text(out, ACTOR_LOAD_FIELD_ACTOR_ID, qvt_slice_text(actor->id)));
        QVT_TRY(wire_put_uint(out, ACTOR_LOAD_FIELD_LOAD, whole(actors.list[i].load)));
        QVT_TRY(wire_close(out, offset));
    }
    return QVT_OK;
}

/* Writes nothing if the load of every slot is below `least`. */
static qvt_status write_type(const struct host_type *type, double least, int64_t now_us, struct buf *out)
{
    const size_t start = out->len;
    struct ranking slots = {.count = 0};
    size_t offset;
    QVT_TRY(wire_open(out, LOAD_REPORT_FIELD_TYPES, &offset));
    QVT_TRY(wire_put_text(out, TYPE_LOAD_FIELD_ACTOR_TYPE, qvt_slice_text(type->functions->actor_type)));

    for (const struct slot *slot = type->slots; slot < type->slots + HOME_SLOTS; slot++) {
        if (slot->load.average >= least) {
            QVT_TRY(wire_put_varint(out, TYPE_LOAD_FIELD_SLOTS, slot_index(slot)));
            QVT_TRY(wire_put_varint(out, TYPE_LOAD_FIELD_LOADS, whole(slot->load.average)));
            rank_item(&slots, slot, slot->load.average);
        }
    }
    if (slots.count == 0) {
        out->len = start;
        return QVT_OK;
    }

    QVT_TRY(write_actors(&slots, now_us, out));
    return wire_close(out, offset);
}

static qvt_status write_totals(const struct host *host, const struct totals *totals, struct buf *out)
{
    QVT_TRY(wire_put_double(out, LOAD_REPORT_FIELD_WEIGHT, host->options.weight));
    QVT_TRY(wire_put_uint(out, LOAD_REPORT_FIELD_LOAD, (uint64_t)totals->load));
    QVT_TRY(wire_put_uint(out, LOAD_REPORT_FIELD_CALLS_PER_MINUTE, (uint64_t)totals->calls_per_minute));
    QVT_TRY(wire_put_fixed64(out, LOAD_REPORT_FIELD_TERM_SUM, totals->term_sum));
    return wire_put_uint(out, LOAD_REPORT_FIELD_MEASURED_MS, whole((double)totals->measured_us / 1000));
}

/* The lock is taken for one type at a time, so that calls wait only for a moment. */
qvt_status host_write_load(struct host *host, uint32_t number, struct buf *request)
{
    struct host_type *const end = host->types + host->options.type_count;
    const int64_t now_us = host_now_us(host);
    const int64_t passed_us = now_us > host->reported_us ? now_us - host->reported_us : 1;
    struct totals totals = {.measured_us = INT64_MAX};
    size_t offset;
    host->reported_us = now_us;

    for (struct host_type *type = host->types; type < end; type++) {
        pthread_mutex_lock(&host->lock);
        for (uint32_t i = 0; i < HOME_SLOTS; i++) {
            average_slot(&type->slots[i], passed_us, &totals);
        }
        pthread_mutex_unlock(&host->lock);
    }

    const double least = 1 + totals.load / HOME_LOAD_SLOTS_MAX;
    QVT_TRY(wire_open(request, number, &offset));
    qvt_status status = write_totals(host, &totals, request);
    for (struct host_type *type = host->types;
         status == QVT_OK && type < end && request->len - offset < HOME_LOAD_BYTES_MAX / 2; type++) {
        pthread_mutex_lock(&host->lock);
        status = write_type(type, least, now_us, request);
        pthread_mutex_unlock(&host->lock);
    }
    QVT_TRY(status);
    return wire_close(request, offset);
}
