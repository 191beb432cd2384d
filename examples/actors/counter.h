/* The actor: it counts each message exactly once, and has a reminder that outlives a crash. */
#ifndef ACTORS_COUNTER_H
#define ACTORS_COUNTER_H

#include "qvt/homes.h"

/* A program whose version is fixed when it is built can declare its types with QVT_ACTOR_TYPE_HOMED instead. */
extern const qvt_homed_type counter_type;

/* Starts the counters that have a reminder: qvt_homes_options.on_slots. data points to the pointer to the silo. */
qvt_status counters_wake(void *data, const qvt_unwoken_slots *slots);

#endif
