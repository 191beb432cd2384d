#include "server/mirror/requests.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "server/mirror/state.h"

struct request {
    struct list link;
    struct change *change;
    int64_t heard_us;
};

static bool has_id(const void *item, const void *key)
{
    return qvt_slice_equal(((const struct request *)item)->change->request_id, *(const qvt_slice *)key);
}

void requests_init(struct requests *requests)
{
    *requests = (struct requests){.bytes = 0};
    list_init(&requests->order);
}

static void forget_request(struct requests *requests, struct request *request)
{
    table_remove(&requests->table, table_hash(request->change->request_id, 0), request);
    list_remove(&request->link);
    requests->bytes -= change_size_bytes(request->change);
    change_unref(request->change);
    free(request);
}

void requests_deinit(struct requests *requests)
{
    while (!list_is_empty(&requests->order)) {
        forget_request(requests, LIST_ENTRY(requests->order.next, struct request, link));
    }
    table_deinit(&requests->table);
    free(requests->reserve);
    requests_init(requests);
}

void requests_move(struct requests *to, struct requests *from)
{
    struct list *first = from->order.next;
    list_remove(&from->order);
    *to = *from;
    list_init(&to->order);
    if (first != &from->order) {
        list_insert_before(first, &to->order);
    }
    requests_init(from);
}

qvt_status requests_reserve(struct requests *requests)
{
    if (requests->reserve == NULL) {
        requests->reserve = malloc(sizeof *requests->reserve);
        if (requests->reserve == NULL) {
            return QVT_NO_MEMORY;
        }
    }
    return table_reserve(&requests->table, 1);
}

/* Puts the change into the table, but not into the list. NULL: the change has no request id, or the id is known. */
static struct request *add_request(struct requests *requests, struct change *change, int64_t heard_us)
{
    if (change->request_id.len == 0 || requests_find(requests, change->request_id) != NULL) {
        return NULL;
    }

    struct request *request = requests->reserve;
    requests->reserve = NULL;
    request->change = change_ref(change);
    request->heard_us = heard_us;
    list_init(&request->link);

    table_add(&requests->table, table_hash(change->request_id, 0), request);
    requests->bytes += change_size_bytes(change);
    requests->undated = requests->undated || heard_us == REQUESTS_UNDATED;
    return request;
}

void requests_add(struct requests *requests, struct change *change, int64_t heard_us)
{
    struct request *request = add_request(requests, change, heard_us);
    if (request != NULL) {
        list_push_back(&requests->order, &request->link);
    }
}

/* Gives the present time to requests that were loaded from a store. */
static void date_loaded_requests(struct requests *requests, int64_t now_us)
{
    for (struct list *node = requests->order.next; node != &requests->order; node = node->next) {
        struct request *request = LIST_ENTRY(node, struct request, link);
        if (request->heard_us == REQUESTS_UNDATED) {
            request->heard_us = now_us;
        }
    }
    requests->undated = false;
}

void requests_trim(struct requests *requests, const struct cluster_limits *limits, int64_t now_us)
{
    if (requests->undated) {
        date_loaded_requests(requests, now_us);
    }

    int64_t age_us = longer_of(limits->history_us, REQUESTS_AGE_US);
    uint64_t most = max_u64(limits->history_bytes, REQUESTS_BYTES);
    while (!list_is_empty(&requests->order)) {
        struct request *oldest = LIST_ENTRY(requests->order.next, struct request, link);
        if (oldest->heard_us >= now_us - age_us && requests->bytes <= most) {
            return;
        }
        forget_request(requests, oldest);
    }
}

struct change *requests_find(const struct requests *requests, qvt_slice request_id)
{
    const struct request *request = table_find(&requests->table, table_hash(request_id, 0), has_id, &request_id);
    return request == NULL ? NULL : request->change;
}

bool requests_has(const struct mirror *mirror, qvt_slice request_id)
{
    return request_id.len > 0 && requests_find(&mirror->requests, request_id) != NULL;
}

static bool touches_silo(const struct change *change)
{
    bool put = change->put_count > 0 && image_kind(change->puts[0]) == RECORD_KIND_SILO;
    return put || (change->delete_count > 0 && change->deletes[0].kind == RECORD_KIND_SILO);
}

qvt_status requests_inherit(struct requests *requests, const struct requests *before, uint64_t revision,
                            bool without_silos)
{
    for (struct list *node = before->order.prev; node != &before->order; node = node->prev) {
        const struct request *old = LIST_ENTRY(node, struct request, link);
        if (old->change->position.revision > revision || (without_silos && touches_silo(old->change))) {
            continue;
        }

        QVT_TRY(requests_reserve(requests));
        struct request *request = add_request(requests, old->change, old->heard_us);
        if (request != NULL) {
            list_push_front(&requests->order, &request->link);
        }
    }
    return QVT_OK;
}
