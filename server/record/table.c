#include "server/record/table.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t table_hash(qvt_slice bytes, uint64_t seed)
{
    return XXH3_64bits_withSeed(bytes.len == 0 ? "" : (const void *)bytes.data, bytes.len, seed);
}
