/* Limits how often an address may fail. Each address has a bucket in a table that never grows. Pure. */
#ifndef QVT_SERVER_IDENTITY_LIMITER_H
#define QVT_SERVER_IDENTITY_LIMITER_H

#include <stdint.h>

#include "base/entropy.h"
#include "qvt/slice.h"
#include "qvt/status.h"

struct limiter;

/* An address may fail `failures_a_minute` times a minute, and as often at once after a quiet minute; 0: no limit.
 * About `addresses` addresses are remembered. A new one replaces one that failed least. NO_MEMORY. */
QVT_MUST_CHECK qvt_status limiter_new(struct limiter **out, uint32_t failures_a_minute, uint32_t addresses,
                                      const struct entropy *entropy);
void limiter_free(struct limiter *limiter);

/* Counts a failure of the address ("ADDR:PORT"). The port is ignored, and of IPv6 all but the first 64 bits. Returns
 * 0 if the address is within its limit, or else the milliseconds until it may fail again. now_us is monotonic. */
uint32_t limiter_fail(struct limiter *limiter, const char *address, int64_t now_us);

#endif
