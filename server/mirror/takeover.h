/* Whether two live processes register one silo id by turns, and end each other. A silo that is deployed anew takes over from
 * the old process once. If the old process comes back, both are alive. */
#ifndef QVT_SERVER_MIRROR_TAKEOVER_H
#define QVT_SERVER_MIRROR_TAKEOVER_H

#include <stdbool.h>
#include <stdint.h>

/* A process, as far as its registration tells: its place as registry_silo.place, and a hash of its instance id (0: none). */
struct takeover_side {
    uint64_t place;
    uint64_t instance;
};

/* What is known of a silo id. Start from {0}. Not in the log: a tracker that starts anew begins again. */
struct takeover {
    struct takeover_side from; /* the process that was superseded last while it lived */
    int64_t at_us;             /* when: wall clock */
    int64_t told_us;           /* when is_news was last true */
    uint32_t count;            /* takeovers, each a short time after the one before */
    bool is_contested;         /* the last takeover shows that two processes use the id */
    bool is_news;              /* and that was not said a short time ago */
};

/* A process has superseded another one whose record was alive. Pure. */
void takeover_note(struct takeover *takeover, const struct takeover_side *before, const struct takeover_side *now,
                   int64_t now_us);

#endif
