/* A point in a cluster's history: {store_id, revision, token}. The server and the library's local tracker share it. */
#ifndef QVT_RULES_POSITION_H
#define QVT_RULES_POSITION_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/slice.h"
#include "qvt/status.h"
#include "base/entropy.h"

#define STORE_ID_LEN 32u
#define POSITION_TEXT_MAX 40u /* 20 digits, a dot, 16 hex digits, NUL */

/* revision 0: nobody created the cluster; store_id is then "" and token 0. */
struct position {
    char store_id[STORE_ID_LEN + 1u]; /* 32 lower-case hex digits */
    uint64_t revision;
    uint64_t token;
};

/* Writes `<revision decimal>.<token 16 hex>` with its NUL; returns the length. An etag is the same text. */
unsigned position_format(char out[POSITION_TEXT_MAX], uint64_t revision, uint64_t token);

/* Reads that text; INVALID_ARGUMENT for anything else. Leaves out->store_id empty. */
QVT_MUST_CHECK qvt_status position_parse(struct position *out, qvt_slice text);

/* Writes the random id of a new history or replica, with its NUL. */
void position_make_store_id(char out[STORE_ID_LEN + 1u], const struct entropy *entropy);

/* The position with these parts, as a request names it. A store_id that is too long for one becomes "?", which no
 * history has. */
struct position position_make(const char *store_id, uint64_t revision, uint64_t token);

/* Same store, revision and token. */
bool position_equal(const struct position *a, const struct position *b);

/* ---- where a reader resumes after it has seen a cluster up to a position ---- */

enum resume {
    RESUME_LIVE, /* The history has the position, and keeps the next change or waits for it. A watch goes on there. */
    RESUME_WALK, /* The history has the position, but no longer keeps the next change. A watch begins with a walk. */
    /* The position is in another history. A watch begins with a walk, and a read with such a min_position is
     * HISTORY_LOST. */
    RESUME_LOST,
    /* The position is above the head of this history. It counts as lost, unless the tracker may still catch up. */
    RESUME_AHEAD
};

/* How `seen` relates to the history that ends at `head`. token_before: what the change after `seen` names as the token
 * of the change before it; NULL: the history does not have that change. Revision 0 is LIVE while change 1 is kept or
 * yet to come, whatever its store_id. An empty store_id (a position read from text) is taken for the history's own. */
enum resume resume_after(const struct position *head, const struct position *seen, const uint64_t *token_before);

#endif
