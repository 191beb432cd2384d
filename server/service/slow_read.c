#include "server/service/slow_read.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/mirror/many.h"

/* Each holds its answer as far as it is encoded. Others wait. */
enum { UNDER_WAY_MAX = 16 };

struct slow_read {
    struct list in_service; /* in service->slow_reads or late_reads */
    qvt_rpc_unary *unary;
    struct read_plan plan;
    bool from_mirror;
    struct read read;         /* its encoder writes into the members below */
    struct registry_pin *pin; /* NULL: it waits */
    struct buf out;
    struct encode_shares shares;
};

static struct slow_read *first_of(const struct list *list)
{
    return LIST_ENTRY(list->next, struct slow_read, in_service);
}

static void free_slow(struct slow_read *slow)
{
    list_remove(&slow->in_service);
    slow->read.cluster->reading--;
    if (slow->pin != NULL) {
        slow->read.service->slow_read_count--;
        slow->read.rest->free(slow->read.rest);
    }
    registry_pin_free(slow->pin);
    buf_deinit(&slow->out);
    buf_deinit(&slow->shares.list);
    free(slow);
}

/* What the read has encoded lies in buffers that the next answer needs. */
static qvt_status take_over(struct slow_read *slow)
{
    struct encoder *encoder = &slow->read.encoder;
    QVT_TRY(encoder->status);
    QVT_TRY(registry_pin_new(&slow->pin, slow->read.registry));
    slow->read.service->slow_read_count++;
    QVT_TRY(buf_append_slice(&slow->out, buf_slice(encoder->out)));
    if (encoder->shares != NULL) {
        QVT_TRY(buf_append_slice(&slow->shares.list, buf_slice(&encoder->shares->list)));
        slow->shares.bytes = encoder->shares->bytes;
        encoder->shares = &slow->shares;
    }
    encoder->out = &slow->out;
    return QVT_OK;
}

bool slow_reads_are_full(const struct service *service)
{
    return service->slow_read_count >= UNDER_WAY_MAX;
}

void slow_read_begin(struct read *read, qvt_rpc_unary *unary, bool from_mirror)
{
    struct service *service = read->service;
    struct slow_read *slow = malloc(sizeof(*slow));
    if (slow == NULL) {
        read->rest->free(read->rest);
        answer_fail_without_memory(unary);
        return;
    }
    *slow = (struct slow_read){.unary = unary, .plan = *read->plan, .from_mirror = from_mirror, .read = *read};
    slow->plan.wire = qvt_slice_make(NULL, 0); /* a long answer is not kept */
    slow->read.plan = &slow->plan;
    read->cluster->reading++;
    if (qvt_rpc_server_call_of_unary(unary) != NULL) {
        qvt_rpc_server_call_expect_large(qvt_rpc_server_call_of_unary(unary));
    }
    if (slow_reads_are_full(service)) {
        read->rest->free(read->rest);
        list_push_back(&service->late_reads, &slow->in_service);
        return;
    }
    list_push_back(&service->slow_reads, &slow->in_service);
    if (take_over(slow) != QVT_OK) {
        if (slow->pin == NULL) {
            read->rest->free(read->rest);
        }
        free_slow(slow);
        answer_fail_without_memory(unary);
        return;
    }
    service_wake(service);
}

static void refuse(struct slow_read *slow, const qvt_error *error)
{
    qvt_rpc_unary *unary = slow->unary;
    free_slow(slow);
    answer_fail(unary, error);
}

/* Ends the read if its client has left or its deadline has passed. */
static bool drop_unwanted(struct slow_read *slow)
{
    const qvt_rpc_server_call *call = qvt_rpc_server_call_of_unary(slow->unary);
    bool is_unwanted = call != NULL && qvt_rpc_server_call_is_cancelled(call);
    if (is_unwanted) {
        qvt_error error;
        (void)qvt_error_set(&error, QVT_CANCELLED, NULL, "nobody waits for the answer");
        refuse(slow, &error);
    }
    return is_unwanted;
}

static void give_turn(struct slow_read *slow)
{
    bool is_done = false;
    qvt_error error;
    struct read_rest *rest = slow->read.rest;
    if (drop_unwanted(slow)) {
        return;
    }
    qvt_status status = rest->encode(rest, &slow->read, &is_done, &error);
    if (status != QVT_OK || is_done) {
        read_end(&slow->read, slow->unary, status, &error);
        free_slow(slow);
        return;
    }
    list_remove(&slow->in_service);
    list_push_back(&slow->read.service->slow_reads, &slow->in_service);
}

static void begin_late(struct service *service)
{
    struct slow_read *late = first_of(&service->late_reads);
    if (drop_unwanted(late)) {
        return;
    }
    struct read_plan plan = late->plan;
    qvt_rpc_unary *unary = late->unary;
    bool from_mirror = late->from_mirror;
    free_slow(late);
    read_answer_now(service, unary, &plan, from_mirror);
}

void slow_reads_turn(struct service *service)
{
    if (!list_is_empty(&service->late_reads) && !slow_reads_are_full(service)) {
        begin_late(service);
    } else if (!list_is_empty(&service->slow_reads)) {
        give_turn(first_of(&service->slow_reads));
    }
    if (!list_is_empty(&service->slow_reads) || !list_is_empty(&service->late_reads)) {
        service_wake(service);
    }
}

static void refuse_all(struct list *reads, const qvt_error *error)
{
    for (struct list *node = reads->next, *next = NULL; node != reads; node = next) {
        next = node->next;
        refuse(LIST_ENTRY(node, struct slow_read, in_service), error);
    }
}

void slow_reads_refuse(struct service *service, const qvt_error *error)
{
    refuse_all(&service->slow_reads, error);
    refuse_all(&service->late_reads, error);
}
