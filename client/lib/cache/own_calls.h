/* Counts the calls that a draining silo makes to itself, so that the silo can serve them before it empties itself. No
 * other silo could take such a call.
 *
 * The library does not see the application's RPC. So a call begins when the silo picks itself, and ends when the
 * application frees the result. All functions run on any thread, and take no lock. */
#ifndef QVT_CLIENT_LIB_CACHE_OWN_CALLS_H
#define QVT_CLIENT_LIB_CACHE_OWN_CALLS_H

#include <stdbool.h>

struct own_calls;

/* Returns a counter with one reference, which is the silo's. NULL: there is no memory. */
struct own_calls *own_calls_new(void);

/* Begins a call, and returns a reference for it, because its result may outlive the silo. Returns NULL for NULL. */
struct own_calls *own_calls_begin(struct own_calls *calls);

/* Ends a call, or gives the silo's reference back. NULL is fine. */
void own_calls_unref(struct own_calls *calls);

/* Whether a call has begun and not ended. Only the silo may ask. */
bool own_calls_are_open(const struct own_calls *calls);

/* Whether a call is open, or has begun since the silo last called this function. */
bool own_calls_poll(struct own_calls *calls);

#endif
