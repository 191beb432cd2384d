/* A client that reads, sets and deletes policies through random trackers. It exercises conditional writes and the
 * consistency options of reads. In some stories, it also deletes the cluster. */
#ifndef QVT_TESTS_SIMULATION_POLICY_ADMIN_H
#define QVT_TESTS_SIMULATION_POLICY_ADMIN_H

#include "tests/simulation/call.h"

struct policy_admin {
    struct world *world;
    unsigned endpoint; /* The index of the tracker that the admin calls. */
    struct call_args args;
    struct call *call;
    struct position seen;             /* The newest position that any answer has shown. */
    char etags[2][POSITION_TEXT_MAX]; /* The last known etags of the default policy and of type A's policy. */
    int64_t gives_up_us;              /* When the admin stops retrying the request. */
    struct event next;
};

/* Initializes an admin, which then sends requests by itself until world->is_ending is set. */
void policy_admin_init(struct policy_admin *admin, struct world *world);

/* Ends the admin's random requests, and sends one write to this tracker. Reports a broken rule if the write fails. */
void policy_admin_check_write(struct policy_admin *admin, unsigned tracker);

#endif
