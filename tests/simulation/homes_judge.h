/* The rules of homes. The judge is also the application of the silos: its actors count their messages in a storage, and it
 * sends them messages on every silo all the time. */
#ifndef QVT_TESTS_SIMULATION_HOMES_JUDGE_H
#define QVT_TESTS_SIMULATION_HOMES_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/homed_silo.h"

#define HOMES_ACTORS 32u
#define HOMES_MESSAGES 65536u
#define HOMES_PROCESSES 256u

/* An actor as the storage knows it. */
struct stored_actor {
    uint64_t etag; /* counts its effects */
    uint64_t term;
    uint64_t process;                       /* that wrote last */
    uint32_t last_message[HOMES_PROCESSES]; /* by the process that got the message first */
    int64_t handled_us;
    int64_t ticked_us;
};

struct sent_message {
    uint8_t process;
    bool is_handled;
    bool is_answered; /* handle or on_returned got its context */
    bool has_travelled;
};

struct homes_judge {
    struct world *world;
    qvt_homed_type type;
    struct stored_actor actors[HOMES_ACTORS];
    struct sent_message messages[HOMES_MESSAGES];
    uint32_t message_count;
    uint64_t processes;
    bool may_lose_messages;       /* something else than a move has happened to the silos */
    bool acted_on_unnoticed_loss; /* trackers acted on such a loss, so only the etags protect the actors from now on */
    struct event next;

    /* What the run came to. */
    uint64_t calls;
    uint64_t arrivals;   /* actors that started from a packet */
    uint64_t load_moves; /* that began because of load or health */
};

void homes_judge_init(struct homes_judge *judge, struct world *world);

/* The primary is about to make this change. */
void homes_judge_append(struct homes_judge *judge, const struct change *change);

/* The `give_back` of a host_driver, whose data is a homed_silo. */
void homes_judge_returned(void *silo, const qvt_returned_message *message, uint64_t holder);

/* Nothing is wrong any more, and everything has settled. */
void homes_judge_end(struct homes_judge *judge);

#endif
