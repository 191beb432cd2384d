/* The part of GetHomes that shows load: the load of each silo, the busiest slots and actors, and the last moves. */
#ifndef QVT_SERVER_API_METHODS_HOMES_HOME_LOADS_H
#define QVT_SERVER_API_METHODS_HOMES_HOME_LOADS_H

#include "server/mirror/homes/homes.h"
#include "server/api/read.h"

struct shown_loads {
    const struct mirror_homes *homes;
    uint32_t slots[HOME_SLOTS];
    double mean; /* load by weight of the type's silos; 0: none has load */
};

/* Appends the fields of GetHomesResponse, and fills *shown. */
void home_loads_encode(struct read *read, qvt_slice actor_type, const struct mirror_homes *homes,
                       struct shown_loads *shown);

/* Appends the fields of SiloSlots. */
void home_loads_encode_silo(struct read *read, const struct shown_loads *shown, const struct home_silo *silo);

#endif
