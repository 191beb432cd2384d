#include "server/control/exchange.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/minmax.h"
#include "base/wire.h"
#include "quark/tracker/v1/exchange.fields.h"

/* Values that were asked for longer ago are outdated, and a turn that takes longer counts as hanging. */
#define FRESH_US INT64_C(3000000)

void exchange_init(struct exchange *exchange, const struct exchange_subject *subject, void *data,
                   struct control_context context)
{
    *exchange = (struct exchange){.subject = subject, .data = data, .context = context, .read_us = INT64_MIN};
}

/* If this fails, it is not repeated, because the next value replaces it. */
static void publish_value(const struct exchange *exchange, const char *name, const struct encoder *encoder)
{
    if (encoder->status == QVT_OK && encoder->out->len > 0) {
        (void)!replica_publish(exchange->context.replica, name, exchange->subject->key, buf_slice(encoder->out),
                               exchange->subject->ttl_ms);
    }
}

/* Publishes this tracker's value under its name, and its next page under "NAME/NUMBER". */
static void publish_own_value(const struct exchange *exchange)
{
    struct buf value = BUF_INIT;
    struct encoder encoder = {.out = &value};
    exchange->subject->encode(exchange->data, &encoder);
    publish_value(exchange, exchange->context.tracker, &encoder);

    if (exchange->subject->encode_page != NULL) {
        char name[64];
        buf_clear(&value);
        const size_t page = exchange->subject->encode_page(exchange->data, &encoder);
        (void)snprintf(name, sizeof name, "%s/%zu", exchange->context.tracker, page);
        publish_value(exchange, name, &encoder);
    }

    buf_deinit(&value);
}

static bool is_own(const struct exchange *exchange, const char *name)
{
    return qvt_slice_equal(qvt_slice_make(name, strcspn(name, "/")), qvt_slice_text(exchange->context.tracker));
}

/* Hands the values of the other trackers to the subject. */
static qvt_status deliver_other_values(const struct exchange *exchange, const struct store_value *values, size_t count)
{
    size_t others = 0;
    struct store_value *of_others = malloc((count + 1) * sizeof *of_others);
    if (of_others == NULL) {
        return QVT_NO_MEMORY;
    }

    for (size_t i = 0; i < count; i++) {
        if (!is_own(exchange, values[i].replica)) {
            of_others[others++] = values[i];
        }
    }

    exchange->subject->decode(exchange->data, of_others, others);
    free(of_others);
    return QVT_OK;
}

/* One call of exchange_ask. */
struct exchange_request {
    struct exchange *exchange;
    exchange_on_done on_done;
    void *data;
};

static void on_collect(void *data, qvt_status status, const struct store_value *values, size_t count)
{
    const struct exchange_request request = *(struct exchange_request *)data;
    free(data);

    if (status == QVT_OK) {
        status = deliver_other_values(request.exchange, values, count);
    }
    request.exchange->is_heard = status == QVT_OK;
    request.on_done(request.data, status);
}

bool exchange_may_have_others(const struct exchange *exchange)
{
    return store_is_shared(exchange->context.store) &&
           mirror_head(replica_mirror(exchange->context.replica))->revision > 0;
}

void exchange_ask(struct exchange *exchange, exchange_on_done on_done, void *data)
{
    if (!exchange_may_have_others(exchange)) {
        on_done(data, QVT_OK);
        return;
    }

    struct exchange_request *request = malloc(sizeof *request);
    if (request == NULL) {
        on_done(data, QVT_NO_MEMORY);
        return;
    }
    *request = (struct exchange_request){exchange, on_done, data};

    publish_own_value(exchange);
    replica_collect(exchange->context.replica, exchange->subject->key, on_collect, request);
}

/* An empty value replaces the last one, and expires at once. */
void exchange_withdraw(const struct exchange *exchange, const char *tracker)
{
    (void)!replica_publish(exchange->context.replica, tracker, exchange->subject->key, qvt_slice_text(""), 1);
}

/* If the store failed, the next turn asks again. */
static void end_turn(void *data, qvt_status status)
{
    struct exchange *exchange = data;
    exchange->is_asking = false;
    exchange->has_failed = status != QVT_OK;
    if (status == QVT_OK) {
        exchange->read_us = exchange->asked_us;
    }
}

void exchange_turn(struct exchange *exchange, int64_t now_us, int64_t every_us)
{
    int64_t next_us = now_us + every_us;
    exchange->next_us = earlier_of(next_us, exchange->next_us);
    if (exchange_deadline_us(exchange) > now_us) {
        return;
    }

    exchange->next_us = next_us;
    exchange->asked_us = store_monotonic_us(exchange->context.store);
    exchange->is_asking = true;
    exchange_ask(exchange, end_turn, exchange);
}

bool exchange_knows_others(const struct exchange *exchange)
{
    return !exchange_may_have_others(exchange) ||
           (exchange->is_heard && replica_mirror_age_ms(exchange->context.replica) == 0);
}

bool exchange_is_broken(const struct exchange *exchange)
{
    const bool hangs =
        exchange->is_asking && store_monotonic_us(exchange->context.store) - exchange->asked_us > FRESH_US;
    return exchange->has_failed || hangs || replica_has_exchange_failed(exchange->context.replica);
}

bool exchange_is_fresh(const struct exchange *exchange, int64_t since_us)
{
    const int64_t oldest_us = later_of(since_us, store_monotonic_us(exchange->context.store) - FRESH_US);
    return !exchange_may_have_others(exchange) || exchange->read_us >= oldest_us;
}

int64_t exchange_deadline_us(const struct exchange *exchange)
{
    return exchange_may_have_others(exchange) && !exchange->is_asking ? exchange->next_us : INT64_MAX;
}

/* ---- sums of calls ---- */

_Static_assert(CALL_TOTALS_FIELD_BUCKET_23 - CALL_TOTALS_FIELD_BUCKET_0 + 1 == COMPARISON_BUCKETS,
               "each bucket has a field");

void exchange_put_calls(struct encoder *encoder, uint32_t field, const struct comparison_calls *calls)
{
    size_t offset = encode_begin(encoder);
    encode_uint(encoder, CALL_TOTALS_FIELD_OK, calls->ok);
    encode_uint(encoder, CALL_TOTALS_FIELD_FAILED, calls->failed);
    for (uint32_t i = 0; i < COMPARISON_BUCKETS; i++) {
        encode_uint(encoder, CALL_TOTALS_FIELD_BUCKET_0 + i, calls->buckets[i]);
    }
    encode_uint(encoder, CALL_TOTALS_FIELD_PINNED, calls->pinned);
    encode_uint(encoder, CALL_TOTALS_FIELD_PINNED_TIMED, calls->pinned_timed);
    encode_uint(encoder, CALL_TOTALS_FIELD_LEFT_OUT, calls->left_out);
    encode_end(encoder, field, offset);
}

void exchange_add_calls(struct comparison_calls *sum, qvt_slice message)
{
    struct wire_field field;
    while (wire_next(&message, &field)) {
        if (field.number == CALL_TOTALS_FIELD_OK) {
            sum->ok += field.value;
        } else if (field.number == CALL_TOTALS_FIELD_FAILED) {
            sum->failed += field.value;
        } else if (field.number == CALL_TOTALS_FIELD_PINNED) {
            sum->pinned += field.value;
        } else if (field.number == CALL_TOTALS_FIELD_PINNED_TIMED) {
            sum->pinned_timed += field.value;
        } else if (field.number == CALL_TOTALS_FIELD_LEFT_OUT) {
            sum->left_out += field.value;
        } else if (field.number - CALL_TOTALS_FIELD_BUCKET_0 < COMPARISON_BUCKETS) {
            sum->buckets[field.number - CALL_TOTALS_FIELD_BUCKET_0] += field.value;
        }
    }
}
