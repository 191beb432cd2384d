/* Injects random faults at random times, until faults_end is called. README.md explains how to add a kind of fault. */
#ifndef QVT_TESTS_SIMULATION_FAULTS_H
#define QVT_TESTS_SIMULATION_FAULTS_H

#include "tests/simulation/timeline.h"

struct world;

struct faults {
    struct world *world;
    int64_t mean_interval_us; /* The mean time between two faults. */
    int64_t healed_us;        /* When the last partition or outage of the store ended. */
    struct event next;        /* Injects the next fault. */
    struct event heal;        /* Ends all current partitions and the outage of the store. */
};

/* Schedules the first fault, 2 to 8 s from now. */
void faults_init(struct faults *faults, struct world *world);

/* Stops injecting faults and losing messages, and repairs the network. Killed processes still restart at their
 * scheduled times. */
void faults_end(struct faults *faults);

#endif
