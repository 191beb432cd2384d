/* Which silos cannot send actors to which: the contract's PeerLinks of one actor type. Pure.
 *
 * A link fails when a holder gives a move up because of the way to the target. Other holders probably cannot reach that
 * target either, and a move would make their callers wait. So the target is barred for all holders. Each of them pings
 * it, and lifts the bar for itself when the target answers. */
#ifndef QVT_RULES_HOMES_HOME_LINKS_H
#define QVT_RULES_HOMES_HOME_LINKS_H

#include "base/buf.h"
#include "quark/version/v1/homes.fields.h"

#define HOME_LINKS_MAX 256u

/* Start from {0}. */
struct home_links {
    uint32_t count;
    struct home_link {
        uint64_t holder, target;         /* incarnations */
        enum proto_move_failure failure; /* UNSPECIFIED: the holder has reached the target */
    } list[HOME_LINKS_MAX];
};

/* Whether the connection to the target caused the failure. */
static inline bool move_failure_is_of_link(enum proto_move_failure failure)
{
    return failure == MOVE_FAILURE_UNREACHABLE || failure == MOVE_FAILURE_NO_PROGRESS;
}

/* The failure in words, as a static text. */
const char *move_failure_text(enum proto_move_failure failure);

/* Whether no slot may move from the holder to the target. */
bool home_links_bar(const struct home_links *links, uint64_t holder, uint64_t target);

/* Adds or replaces the link of these two silos. A new link is left out if the list is full. */
void home_links_put(struct home_links *links, struct home_link link);

/* Removes the links of silos that have ended, and then all links to targets that have no failed link. */
void home_links_prune(struct home_links *links, bool (*lives)(const void *data, uint64_t incarnation),
                      const void *data);

/* Appends the links of a HomeBlock. NO_MEMORY. */
QVT_MUST_CHECK qvt_status home_links_write(struct buf *out, const struct home_links *links);

/* Reads the links of an encoded HomeBlock. Leaves out those that are malformed. */
void home_links_read(qvt_slice block, struct home_links *links);

bool home_links_equal(const struct home_links *a, const struct home_links *b);

#endif
