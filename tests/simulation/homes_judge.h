/* Checks the rules of homes, above all that only one silo at a time runs an actor. To observe that, the judge also
 * provides the application: it implements the actors, and keeps sending them messages through every silo. */
#ifndef QVT_TESTS_SIMULATION_HOMES_JUDGE_H
#define QVT_TESTS_SIMULATION_HOMES_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/homed_silo.h"

#define HOMES_ACTORS 32u
#define HOMES_MESSAGES 65536u
#define HOMES_PROCESSES 256u

/* An actor's state in the application's simulated database. */
struct stored_actor {
    uint64_t etag;    /* Grows by one with each write of the actor. */
    uint64_t term;    /* The term of the last writer. Each new owner of a slot gets a higher term. */
    uint64_t process; /* The process that wrote last. */

    /* For each process, the number of the last handled message that was posted there. */
    uint32_t last_message[HOMES_PROCESSES];

    int64_t handled_us; /* When the actor last handled a message. */
    int64_t ticked_us;  /* When the actor's timer last fired. */
};

struct sent_message {
    uint8_t process;
    bool is_handled;
    bool is_answered;   /* The host has passed the message's context to `handle` or `on_returned`. */
    bool has_travelled; /* The message has moved to another silo with its actor. */
};

struct homes_judge {
    struct world *world;
    qvt_homed_type type;
    struct stored_actor actors[HOMES_ACTORS];
    struct sent_message messages[HOMES_MESSAGES];
    uint32_t message_count;
    uint64_t processes;     /* How many silo processes have started. */
    bool may_lose_messages; /* The story has faults, or a drain has timed out. */

    /* Trackers acted before they noticed a loss of data. From then on, the judge allows two owners of a slot. */
    bool acted_on_unnoticed_loss;

    struct event next;

    /* Statistics for the summary that main.c prints. */
    uint64_t calls;
    uint64_t arrivals;   /* How many actors have arrived from another silo. */
    uint64_t load_moves; /* How many moves began because of load or health. */
};

/* Defines the actor type and starts sending messages. Call it before the silos are initialized. */
void homes_judge_init(struct homes_judge *judge, struct world *world);

/* Checks a change against the rules. Call it before the store's primary applies the change. */
void homes_judge_check_change(struct homes_judge *judge, const struct change *change);

/* Notes a message that the host returns unhandled. It is the callback host_driver.give_back, and `silo` is a struct
 * homed_silo. */
void homes_judge_note_returned_message(void *silo, const qvt_returned_message *message, uint64_t holder);

/* Checks that all slots have owners, all actors run, and no message is lost. Call it at the end of a story. */
void homes_judge_check_end(struct homes_judge *judge);

#endif
