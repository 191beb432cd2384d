/* Says for which actor types a change may have changed the answers of finds. */
#ifndef QVT_SERVER_MIRROR_TOUCHED_TYPES_H
#define QVT_SERVER_MIRROR_TOUCHED_TYPES_H

#include "server/mirror/mirror.h"

enum { TOUCHED_TYPES_BITS = 1 << 16 };

/* A Bloom filter of names. It may have a type that the change left alone, but it never lacks one. */
struct touched_types {
    bool has_all;
    uint8_t bits[TOUCHED_TYPES_BITS / 8];
};

/* Fills `out` with the types that the change touches. Call it after the mirror has applied the change. If `change` is
 * NULL, all types count as touched. */
void touched_types_read(struct touched_types *out, const struct mirror *mirror, const struct change *change);

bool touched_types_have(const struct touched_types *touched, qvt_slice actor_type);

#endif
