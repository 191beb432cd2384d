/* How the stories' programs call an actor. A call is one datagram on loopback, and so is its answer:
 *
 *   ok SILO...    these silos have served the call, the called one first
 *   bad SILO...   the same, but one of them has a fault
 *   lost WHY      no silo has served the call
 *   refused       the silo does not take the actor now, so the caller picks again
 *
 * These options say what a program calls:
 *
 *   calls=TYPE       the actor type
 *   wants=VERSION    the version to ask for; without it, any version serves
 *   also_calls=TYPE  a second actor type, which gets every second call
 *   also_wants=...   the version to ask for in those calls
 *   name=NAME        the `caller` of the picks
 *   every_ms=N       the pause between two calls of calls_wait_for_turn
 *   actor=ID         all calls go to this actor
 *   actor_every=N    only every Nth call goes to that actor
 *   batch=N          each call carries N more actors, for which the program has picked before, 10 ms apart
 *   timeout_ms=N     how long a call waits for its answer; the default is 30 s
 *   cut_off_from=ID  no call reaches a silo whose id begins so
 *   without_id       the picks have no actor id
 *   without_retry    a refused call is lost
 *   without_silence  the program does not tell the library of silos that give no answer */
#ifndef QVT_TESTS_VERSIONS_CALLS_H
#define QVT_TESTS_VERSIONS_CALLS_H

#include <stdbool.h>

#include "qvt/qvt.h"

struct call {
    char actor_id[32];
    bool is_from_silo; /* the called silo then calls no further one, unless it has the option `relays` */
};

struct answer {
    char text[160];
};

/* Picks the silo of the next actor, calls it, and waits for the answer, which is never "refused". Any thread. */
struct answer calls_make(qvt_client *client, bool is_from_silo);

/* Finds each type that the program calls, so that the tracker knows of it before the first call. */
void calls_announce(qvt_client *client);

/* Whether the answer begins with this word. */
bool calls_answer_is(const struct answer *answer, const char *word);

enum turn { TURN_CALL, TURN_NONE, TURN_END };

/* Waits for a moment, and says what to do. A call is due after every_ms, and for each byte of stdin. The program ends
 * with its stdin, so that it does not outlive its story. */
enum turn calls_wait_for_turn(void);

#endif
