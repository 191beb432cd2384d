/* Finds the name that somebody meant when they mistyped it. */
#ifndef QVT_BASE_TYPOS_H
#define QVT_BASE_TYPOS_H

#include <stdbool.h>
#include <stddef.h>

#include "qvt/slice.h"

enum { TYPOS_TOO_MANY = 48 };

/* How many letters of `typed` must be added, removed, replaced or swapped with their neighbour to give the name. Case
 * does not count. Returns TYPOS_TOO_MANY if that is more than a third of the name's letters, or if typed is NULL. */
size_t typos_count(const char *typed, const char *name);

/* Whether `typed` is near to the name, with fewer typos than *fewest. If so, it lowers *fewest. Start with
 * TYPOS_TOO_MANY. */
bool typos_is_nearer(const char *typed, const char *name, size_t *fewest);

/* Whether `typed` differs from a variable's name only in letter case, in underscores, and in at most one typo.
 * It must begin with QVT, in any letter case, because a name such as QT_CONFIG belongs to another program. */
bool typos_is_near_miss(qvt_slice typed, const char *variable);

#endif
