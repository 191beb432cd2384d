/* What every answer of the tracker has: the position that it shows, its age, and how long it may be used. */
#ifndef QVT_ANSWER_H
#define QVT_ANSWER_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

#define QVT_STORE_ID_MAX 64

/* A point in a cluster's history. Compare positions only if their store_id is the same. Its layout is final. */
typedef struct qvt_position {
    char store_id[QVT_STORE_ID_MAX + 1]; /* "": no position */
    uint64_t revision;                   /* 0: the cluster does not exist yet */
    uint64_t token;                      /* a random number of the change with this revision */
} qvt_position;

/* Made by the library, never by the caller; later versions may append members. */
typedef struct qvt_answer {
    qvt_position position;
    uint32_t cache_ttl_ms; /* how long you may use the answer before you ask again */
    bool is_aged;          /* the tracker or its store is unreachable; age_ms says how old the answer is */
    uint32_t age_ms;
    /* The store has lost silos, and they are registering again. For one lease time, the answer still has those that are
     * missing. What was decided since the loss is in the answer too. */
    bool is_stale;
} qvt_answer;

#ifdef __cplusplus
}
#endif

#endif
