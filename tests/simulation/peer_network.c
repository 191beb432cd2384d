/* The network between silos with homes. It carries pings, and the chunks of data in which actors move to another silo.
 * homed_silo.h declares its functions. */
#include <stdlib.h>

#include "base/check.h"
#include "tests/simulation/world.h"

/* A chunk or a ping in flight to another silo. The same struct then carries the answer back. */
struct peer_message {
    struct event event; /* Must be the first member, because the callbacks cast it. */
    struct homed_silo *from;
    uint64_t process; /* The process that waits for the answer. It is 0 for a duplicate. */
    uint64_t target;
    struct chunk chunk; /* If the chunk has no data, the message is a ping. */
    qvt_status answer;
    uint64_t received;
    uint8_t data[];
};

static void drop_message(struct event *event)
{
    free(event);
}

static void deliver_answer(struct event *event)
{
    struct peer_message *message = (struct peer_message *)event;
    struct host *host = message->from->process == message->process ? message->from->host : NULL;
    if (host != NULL && message->chunk.data.len == 0) {
        host_ping_ended(host, message->target, message->answer == QVT_OK);
    } else if (host != NULL && message->answer == QVT_OK) {
        host_chunk_taken(host, &message->chunk.move, message->received);
    } else if (host != NULL && message->answer == QVT_FAILED_PRECONDITION) {
        host_chunk_refused(host, &message->chunk.move);
    } else if (host != NULL) {
        (void)host_chunk_failed(host, &message->chunk.move);
    }
    free(message);
}

static void deliver_message(struct event *event)
{
    struct peer_message *message = (struct peer_message *)event;
    struct world *world = message->from->world;
    int64_t now_us = world->timeline.now_us;

    for (struct homed_silo *to = world->homed_silos; to < world->homed_silos + world->silo_count; to++) {
        bool is_linked = to->isolated_until_us <= now_us && message->from->isolated_until_us <= now_us;
        if (to->self.incarnation == message->target && homed_silo_is_responsive(to) && is_linked &&
            !world_loses_message(world)) {
            const qvt_status answer = message->chunk.data.len == 0
                                          ? QVT_OK
                                          : host_receive(to->host, &message->chunk, &message->received, NULL);
            const bool counts = answer == QVT_OK || answer == QVT_FAILED_PRECONDITION;
            message->answer = counts && !world_loses_message(world) ? answer : QVT_UNAVAILABLE;
        }
    }

    event->run = deliver_answer;
    timeline_schedule(&world->timeline, event, now_us + world_peer_delay_us(world));
}

static struct peer_message *send_message(struct homed_silo *from, uint64_t target, const struct chunk *chunk,
                                         int64_t delay_us)
{
    struct peer_message *message = malloc(sizeof *message + chunk->data.len);
    QVT_ASSERT(message != NULL);
    *message = (struct peer_message){.event = {.index = EVENT_NONE, .run = deliver_message, .drop = drop_message},
                                     .from = from,
                                     .target = target,
                                     .chunk = *chunk,
                                     .answer = QVT_UNAVAILABLE};
    message->chunk.data.data = memcpy(message->data, chunk->data.data, chunk->data.len);
    timeline_schedule(&from->world->timeline, &message->event, from->world->timeline.now_us + delay_us);
    return message;
}

void homed_silo_send_chunk(void *silo, uint64_t target, const struct chunk *chunk)
{
    struct homed_silo *from = silo;
    struct world *world = from->world;
    send_message(from, target, chunk, world_peer_delay_us(world))->process = from->process;
    while (dice_per_mille(&world->dice, 600)) {
        (void)send_message(from, target, chunk, dice_between(&world->dice, 0, 6000000));
    }
}

void homed_silo_ping(void *silo, uint64_t target)
{
    struct homed_silo *from = silo;
    const struct chunk ping = {.data = qvt_slice_make("", 0)};
    send_message(from, target, &ping, world_peer_delay_us(from->world))->process = from->process;
}
