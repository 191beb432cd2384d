/* The actor: it counts each message exactly once. */
#ifndef ACTORS_COUNTER_H
#define ACTORS_COUNTER_H

#include "qvt/homes.h"

/* A program whose version is fixed when it is built can declare its types with QVT_ACTOR_TYPE_HOMED instead. */
extern const qvt_homed_type counter_type;

#endif
