/* script.lua and try_append.lua, as the build embeds them. */
#ifndef QVT_SERVER_STORE_REDIS_SCRIPT_H
#define QVT_SERVER_STORE_REDIS_SCRIPT_H

#include <stddef.h>
#include <stdint.h>

extern const uint8_t redis_script[];
extern const size_t redis_script_len;

extern const uint8_t redis_try_append[];
extern const size_t redis_try_append_len;

#endif
