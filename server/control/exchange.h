/* The exchange of counts between the trackers on one store. Each tracker publishes what it has counted itself, and
 * reads what the others have published. proto/quark/tracker/v1/exchange.proto describes the messages, and the generator writes their readers. If the store is
 * not shared, nothing is sent. */
#ifndef QVT_SERVER_CONTROL_EXCHANGE_H
#define QVT_SERVER_CONTROL_EXCHANGE_H

#include "base/encode.h"
#include "rules/guard/comparison.h"
#include "server/control/context.h"

#define EXCHANGE_EVERY_US INT64_C(2000000)

/* One kind of value that trackers exchange. It must have static storage. */
struct exchange_subject {
    const char *key;
    uint32_t ttl_ms; /* how long the others may use a value that is not renewed */
    /* Encodes this tracker's value. If it appends nothing, nothing is sent. */
    void (*encode)(void *data, struct encoder *encoder);
    /* For what is too large for one value; may be NULL. Appends the next page, and returns its number. The store keeps
     * each page as a value of its own. If it appends nothing, nothing is sent. */
    size_t (*encode_page)(void *data, struct encoder *encoder);
    /* Gets the values of the other trackers, which replace all earlier ones. They are borrowed during the call. */
    void (*decode)(void *data, const struct store_value *values, size_t count);
};

struct exchange {
    const struct exchange_subject *subject;
    void *data; /* for the functions of the subject */
    struct control_context context;
    int64_t next_us;  /* when to publish and read again; store_monotonic_us */
    int64_t asked_us; /* when exchange_turn last asked */
    int64_t read_us;  /* when the last turn that succeeded had asked; INT64_MIN: none has */
    bool is_asking;
    bool has_failed; /* the last turn has failed */
    bool is_heard;   /* the last try to read the values of the others has succeeded */
};

/* Everything is borrowed. The exchange must stay until the replica is closed. */
void exchange_init(struct exchange *exchange, const struct exchange_subject *subject, void *data,
                   struct control_context context);

/* OK: the subject has got the newest values of the other trackers. UNAVAILABLE: the store did not answer. NO_MEMORY. */
typedef void (*exchange_on_done)(void *data, qvt_status status);

/* Publishes this tracker's value and reads the others' values now. The callback runs exactly once, even if the replica
 * is being closed. It may run before this returns, and does so if the store is not shared or the cluster is not
 * loaded. */
void exchange_ask(struct exchange *exchange, exchange_on_done on_done, void *data);

/* Deletes the value of the tracker with this id, if the store answers. For a moment, trackers may read it as an empty
 * value. */
void exchange_withdraw(const struct exchange *exchange, const char *tracker);

/* Publishes and reads if the exchange last did so at least every_us ago. */
void exchange_turn(struct exchange *exchange, int64_t now_us, int64_t every_us);

/* Whether the store is shared, and has the cluster. Otherwise nothing is exchanged. */
bool exchange_may_have_others(const struct exchange *exchange);

/* Whether the subject has recent values of all other trackers. True if the store is not shared. */
bool exchange_knows_others(const struct exchange *exchange);

/* Whether this tracker's turns fail or hang, or the store says that some tracker cannot exchange its values. */
bool exchange_is_broken(const struct exchange *exchange);

/* Whether a turn has read the others' values both since this time and within the last 3 s. True if the store is not
 * shared. */
bool exchange_is_fresh(const struct exchange *exchange, int64_t since_us);

/* When exchange_turn has something to do; INT64_MAX: never. */
int64_t exchange_deadline_us(const struct exchange *exchange);

/* Appends the calls as a field of the type CallTotals. */
void exchange_put_calls(struct encoder *encoder, uint32_t field, const struct comparison_calls *calls);

/* Adds an encoded CallTotals to the sum. */
void exchange_add_calls(struct comparison_calls *sum, qvt_slice message);

#endif
