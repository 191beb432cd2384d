/* Which requests were carried out, so that a repeated one changes nothing. They are kept apart from the history,
 * because the history may be short, and ends when the store has lost changes. */
#ifndef QVT_SERVER_MIRROR_REQUESTS_H
#define QVT_SERVER_MIRROR_REQUESTS_H

#include "base/list.h"
#include "rules/limits.h"
#include "server/record/change.h"
#include "server/record/table.h"

/* How long a request is remembered, and how many bytes its change and the later ones may take. If the limits of the
 * history are higher, they count: a request is known as long as its change is kept. */
#define REQUESTS_AGE_US INT64_C(3600000000)
#define REQUESTS_BYTES (64u << 20)

/* The time of a change that was loaded from a store. Its age counts from the next requests_trim. */
#define REQUESTS_UNDATED INT64_MIN

struct mirror;
struct request;

/* Start from requests_init. */
struct requests {
    struct table table;      /* struct request, by id */
    struct list order;       /* oldest first */
    struct request *reserve; /* memory for the next request */
    uint64_t bytes;
    bool undated; /* some request has REQUESTS_UNDATED */
};

void requests_init(struct requests *requests);
void requests_deinit(struct requests *requests);

/* Moves all requests into `to`, which must be empty. `from` is empty afterwards. */
void requests_move(struct requests *to, struct requests *from);

/* Makes room for one more request. NO_MEMORY. */
QVT_MUST_CHECK qvt_status requests_reserve(struct requests *requests);

/* Remembers the change by its request id, and takes a reference. There must be room. Does nothing if the change has
 * no id, or if the id is known. heard_us: monotonic, or REQUESTS_UNDATED. */
void requests_add(struct requests *requests, struct change *change, int64_t heard_us);

/* Forgets the oldest requests if they are too old at the monotonic time now_us, or if all take too many bytes. */
void requests_trim(struct requests *requests, const struct cluster_limits *limits, int64_t now_us);

/* The change that was made for the request id (not empty), or NULL. Borrowed. */
struct change *requests_find(const struct requests *requests, qvt_slice request_id);

/* Whether the mirror remembers a change with this request id, which may be empty. */
bool requests_has(const struct mirror *mirror, qvt_slice request_id);

/* Copies the requests of `before` up to the revision. If without_silos is set, it skips those that touched a silo. The
 * copies count as older than the requests that are already here. NO_MEMORY. */
QVT_MUST_CHECK qvt_status requests_inherit(struct requests *requests, const struct requests *before, uint64_t revision,
                                           bool without_silos);

#endif
