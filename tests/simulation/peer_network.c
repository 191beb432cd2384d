/* The network between silos with homes. */
#include <stdlib.h>

#include "base/check.h"
#include "tests/simulation/world.h"

/* A chunk or a ping on its way to the target, and then the answer on its way back. */
struct parcel {
    struct event event; /* first */
    struct homed_silo *from;
    uint64_t process; /* that waits for the answer; 0: none */
    uint64_t target;
    struct chunk chunk; /* without data: a ping */
    qvt_status answer;
    uint64_t received;
    uint8_t data[];
};

static void drop_parcel(struct event *event)
{
    free(event);
}

static void run_answer(struct event *event)
{
    struct parcel *parcel = (struct parcel *)event;
    struct host *host = parcel->from->process == parcel->process ? parcel->from->host : NULL;
    if (host != NULL && parcel->chunk.data.len == 0) {
        host_ping_ended(host, parcel->target, parcel->answer == QVT_OK);
    } else if (host != NULL && parcel->answer == QVT_OK) {
        host_chunk_taken(host, &parcel->chunk.move, parcel->received);
    } else if (host != NULL && parcel->answer == QVT_FAILED_PRECONDITION) {
        host_chunk_refused(host, &parcel->chunk.move);
    } else if (host != NULL) {
        (void)host_chunk_failed(host, &parcel->chunk.move);
    }
    free(parcel);
}

static void run_arrival(struct event *event)
{
    struct parcel *parcel = (struct parcel *)event;
    struct world *world = parcel->from->world;
    int64_t now_us = world->timeline.now_us;
    for (struct homed_silo *to = world->homed_silos; to < world->homed_silos + world->silo_count; to++) {
        bool is_linked = to->isolated_us <= now_us && parcel->from->isolated_us <= now_us;
        if (to->self.incarnation == parcel->target && homed_silo_listens(to) && is_linked && !world_loses(world)) {
            const qvt_status answer =
                parcel->chunk.data.len == 0 ? QVT_OK : host_receive(to->host, &parcel->chunk, &parcel->received, NULL);
            const bool counts = answer == QVT_OK || answer == QVT_FAILED_PRECONDITION;
            parcel->answer = counts && !world_loses(world) ? answer : QVT_UNAVAILABLE;
        }
    }
    event->run = run_answer;
    timeline_set(&world->timeline, event, now_us + world_delay_us(world, 0));
}

static struct parcel *post(struct homed_silo *from, uint64_t target, const struct chunk *chunk, int64_t delay_us)
{
    struct parcel *parcel = malloc(sizeof *parcel + chunk->data.len);
    QVT_ASSERT(parcel != NULL);
    *parcel = (struct parcel){.event = {.index = EVENT_NONE, .run = run_arrival, .drop = drop_parcel},
                              .from = from,
                              .target = target,
                              .chunk = *chunk,
                              .answer = QVT_UNAVAILABLE};
    parcel->chunk.data.data = memcpy(parcel->data, chunk->data.data, chunk->data.len);
    timeline_set(&from->world->timeline, &parcel->event, from->world->timeline.now_us + delay_us);
    return parcel;
}

void homed_silo_send(void *silo, uint64_t target, const struct chunk *chunk)
{
    struct homed_silo *from = silo;
    struct world *world = from->world;
    post(from, target, chunk, world_delay_us(world, 0))->process = from->process;
    while (dice_mille(&world->dice, 600)) {
        (void)post(from, target, chunk, dice_between(&world->dice, 0, 6000000));
    }
}

void homed_silo_ping(void *silo, uint64_t target)
{
    struct homed_silo *from = silo;
    const struct chunk ping = {.data = qvt_slice_make("", 0)};
    post(from, target, &ping, world_delay_us(from->world, 0))->process = from->process;
}
