/* Callers that send calls to the silos of a service, and retry if a silo does not answer. Stories with unreachable
 * builds use them.
 *
 * They pick silos as libqvt does: they avoid silos that have not answered, and fall back to a proven build if
 * necessary. They read the list of silos directly from the store. */
#ifndef QVT_TESTS_SIMULATION_RETRYING_CALLER_H
#define QVT_TESTS_SIMULATION_RETRYING_CALLER_H

#include "tests/simulation/package_call.h"
#include "tests/simulation/service_judge.h"
#include "tests/simulation/silence_list.h"

#define RETRYING_CALLERS 3u

/* A caller's current call to one service. */
struct retried_call {
    /* The place of the actor's slot in the order of slots. Each build serves one range of that order. */
    uint32_t rank;
    unsigned tries;         /* How many attempts have got no answer. */
    uint64_t waits_for;     /* The incarnation of the silo that has not answered, or 0. */
    int64_t next_action_us; /* When the caller makes its next attempt. */
};

struct retrying_caller {
    struct silence_list silences;
    struct retried_call calls[TEAMS];
    struct package_call packages[TEAMS]; /* These decide the attempts if the world has_package_callers. */
    int64_t cut_off_until_us;            /* Until this time, the caller reaches the trackers but no silo. */
};

struct retrying_callers {
    struct world *world;
    struct retrying_caller list[RETRYING_CALLERS]; /* list[i] sends its reports through world->watches[i]. */
    unsigned count;
    bool note_silences;   /* Whether the callers avoid and report silos that do not answer. */
    bool is_quiet[TEAMS]; /* The service gets about one call a second. */
    int64_t timeout_us;   /* How long a caller waits for an answer. 0 models a refused connection. */
};

/* Initializes the callers. Call it before the watches are initialized, because it sets world->watch_count. */
void retrying_callers_init(struct retrying_callers *callers, struct world *world);

/* Makes the calls of the team's service that are due. Call it several times a second. */
void retrying_callers_turn(struct retrying_callers *callers, struct team *team);

/* Injects a fault: a random caller reaches no silo for 2 to 70 s. */
void retrying_callers_cut_one_off(struct retrying_callers *callers);

#endif
