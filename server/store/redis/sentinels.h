/* Listens to the Sentinels, so that a fail-over is known before the old master stops. */
#ifndef QVT_SERVER_STORE_REDIS_SENTINELS_H
#define QVT_SERVER_STORE_REDIS_SENTINELS_H

#include "server/store/redis/conn.h"

struct redis_sentinels;

/* The Sentinels put `to` in the place of the master at `from`, or will within a second. The same may come several
 * times: each Sentinel says it. */
typedef void (*redis_on_master)(void *data, const struct redis_address *from, const struct redis_address *to);

/* Connects to every Sentinel of options->url. Uses only the options loop, url, tls, log, errors and timeout_ms.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status redis_sentinels_new(struct redis_sentinels **out, const struct redis_conn_options *options,
                                              redis_on_master on_master, void *data);

/* Closes the connections and frees `sentinels`. The loop calls on_closed later. */
void redis_sentinels_close(struct redis_sentinels *sentinels, void (*on_closed)(void *data), void *data);

#endif
