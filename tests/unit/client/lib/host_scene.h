/* Two hosts on virtual time, S and T, with one actor. The test plays the tracker. Everything that the hosts do is written into
 * a story. */
#ifndef QVT_TESTS_UNIT_CLIENT_LIB_HOST_SCENE_H
#define QVT_TESTS_UNIT_CLIENT_LIB_HOST_SCENE_H

#include <CUnit/CUnit.h>

#include "client/lib/host/homes/host.h"
#include "tests/support/suite.h"

enum { S = 1, T = 2 }; /* also their incarnations */

#define LEASE_US INT64_C(30000000)

extern struct scene {
    struct host *hosts[T + 1];
    int64_t now_us;
    bool is_cut; /* the link between the hosts */
    unsigned
        chunks_until_silence; /* 0: there is no silence; otherwise the answer to this chunk is the first that is missing */
    qvt_status save_status;
    qvt_status unpack_status;
    qvt_status load_status;
    unsigned ok, failed;                    /* calls that the hosts have noted */
    unsigned first_calls, calls_after_move; /* those of them with is_first_call, and with has_moved */
    size_t state_bytes;
    void (*during_call)(void);       /* runs inside the next restore, handle or save */
    enum proto_move_failure failure; /* of the last end of a move */
    int objects;                     /* restored and not ended */
} scene;

/* S holds the slot under term 1, and both know it. options may be NULL. */
void scene_begin(qvt_without_lease without_lease, const qvt_homes_options *options);
void scene_end(void);

/* The message "timer" sets a timer of 1 s, "tick" one with that period, "retire" retires, "conflict" meets another etag. */
qvt_status post(int silo, const char *message);

void see(int silo, struct home_slot record);
void see_links(int silo, const struct home_links *links);

/* Lets both hosts do all that they can, and returns the story since the last time. */
const char *run(void);

#define RUNS(story) CU_ASSERT(is_story(run(), story))
bool is_story(const char *story, const char *wanted);

#endif
