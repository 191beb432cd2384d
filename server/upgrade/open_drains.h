/* The drains of a cluster that have not ended, with what only this tracker knows of them. */
#ifndef QVT_SERVER_UPGRADE_OPEN_DRAINS_H
#define QVT_SERVER_UPGRADE_OPEN_DRAINS_H

#include "server/mirror/drain_view.h"
#include "server/record/table.h"
#include "server/replica/replica.h"

enum { OPEN_DRAIN_WHY_MAX = 512 };

/* A drain that has not ended. Times: store_monotonic_us. */
struct open_drain {
    uint64_t hash;
    struct registry_drain drain;  /* holds a reference to its image */
    int64_t announced_us;         /* INT64_MAX: it waits in the queue */
    bool is_seen;                 /* the next member is set */
    int64_t found_us;             /* when the tracker had last answered a find before the announcement */
    bool is_told;                 /* the silo was told that it is UNREACHABLE */
    bool is_empty;                /* it said so afterwards */
    int64_t checked_us;           /* when the gate was last asked; INT64_MIN: never */
    uint64_t offers_revision;     /* registry_offers_revision then */
    bool is_needed;               /* the gate saw callers that need the silo's version */
    char why[OPEN_DRAIN_WHY_MAX]; /* what the gate said */
};

struct open_drains {
    struct replica *replica;
    struct store *store;
    struct table table; /* struct open_drain, by silo id */
    bool is_stale;      /* it must be read anew from the registry */
};

/* Everything is borrowed. */
void open_drains_init(struct open_drains *drains, struct replica *replica, struct store *store);
void open_drains_deinit(struct open_drains *drains);

/* The mirror shows the change now. NULL: it was loaded anew. Returns whether drains may have changed. */
bool open_drains_note(struct open_drains *drains, const struct change *change);

/* Reads all drains if changes were missed. */
void open_drains_refresh(struct open_drains *drains);

/* NULL: the silo has no open drain. */
struct open_drain *open_drains_find(const struct open_drains *drains, qvt_slice silo_id);

#endif
