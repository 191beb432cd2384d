#include "qvtctl/agent/compose_build.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

void compose_build_name(char out[COMPOSE_BUILD_SIZE], const char *image_id, const char *config_hash)
{
    const uint64_t settings = XXH64(config_hash, strlen(config_hash), 0);
    const uint64_t hash = XXH64(image_id, strlen(image_id), settings);
    (void)snprintf(out, COMPOSE_BUILD_SIZE, "%012" PRIx64, hash >> 16);
}
