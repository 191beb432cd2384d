/* Callers that send each call to a silo of a service, and may get no answer. They pick silos as libqvt does: they avoid
 * silent silos, and take a proven build while all silos of a route are silent. They read the silos from the store. */
#ifndef QVT_TESTS_SIMULATION_RETRYING_CALLER_H
#define QVT_TESTS_SIMULATION_RETRYING_CALLER_H

#include "tests/simulation/service_judge.h"
#include "tests/simulation/silence_list.h"

#define RETRYING_CALLERS 3u

/* A sender makes one call of a service at a time. */
struct retried_call {
    uint32_t rank;          /* of the actor's slot */
    unsigned tries;         /* that got no answer */
    uint64_t waits_for;     /* the incarnation that does not answer; 0: none */
    int64_t next_action_us; /* the sender waits until then */
};

struct retrying_caller {
    struct silence_list silences;
    struct retried_call calls[TEAMS];
    int64_t cut_off_until_us; /* it reaches the trackers, but no silo */
};

struct retrying_callers {
    struct world *world;
    struct retrying_caller list[RETRYING_CALLERS]; /* each has the follower of its index */
    unsigned count;
    bool note_silences;   /* otherwise they avoid no silo and report nothing */
    bool is_quiet[TEAMS]; /* the service gets about one call a second */
    int64_t timeout_us;   /* how long they wait for an answer; 0: connections are refused at once */
};

/* Call it before the world makes its followers, because it sets their number. */
void retrying_callers_init(struct retrying_callers *callers, struct world *world);

/* Makes the calls of the team's service that are due. Call it several times a second. */
void retrying_callers_turn(struct retrying_callers *callers, struct team *team);

/* A fault: any sender reaches no silo for a while. */
void retrying_callers_cut_one_off(struct retrying_callers *callers);

#endif
