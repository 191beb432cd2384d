/* Reads which actor types and versions one silo or all silos have (qvt/capabilities.h).
 *
 * A blocking question about one silo is answered from the cache's snapshot, if that has the silo. Every other question
 * goes to the tracker as a query (query.h). A list is read page by page within one deadline. If a page fails, or if
 * memory is out, the caller gets the error and no partial result. */
#include "qvt/capabilities.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "client/lib/codec/field_tables.h"
#include "client/lib/core/call.h"
#include "client/lib/core/client.h"
#include "client/lib/codec/decode.h"
#include "client/lib/codec/pack.h"
#include "client/lib/core/query.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"

struct qvt_capabilities {
    struct arena arena; /* holds the memory of the members below */
    qvt_answer answer;
    struct decode_list list; /* the qvt_silo_versions of all pages */
    const qvt_silo_versions *silos;
    const char *next_page;      /* empty on the last page */
    struct cached_silo *cached; /* the silo from the snapshot; NULL: the tracker answered */
    qvt_silo_versions single;   /* points into the cached silo */
};

/* A call that waits for the tracker's answer. */
struct capabilities_call {
    struct query query;
    qvt_capabilities *result;
    const char *silo_id; /* valid until the request is encoded; NULL: all silos */
    qvt_capabilities_done *on_done;
    void *data;
};

static bool read_silo(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    qvt_capabilities *result = *arg;
    qvt_silo_versions silo = {.silo_id = ""};
    struct decode_list versions = {.count = 0};
    quark_version_v1_SiloCapabilities message = quark_version_v1_SiloCapabilities_init_zero;
    (void)field;

    message.silo_id = decode_text(&silo.silo_id);
    message.actor_type_versions = decode_version_map(&versions);
    if (!pb_decode(stream, quark_version_v1_SiloCapabilities_fields, &message)) {
        return false;
    }

    silo.incarnation = message.incarnation;
    if (decode_versions_finish(&versions, &result->arena, &silo.versions, &silo.version_count) != QVT_OK) {
        return decode_out_of_memory(stream);
    }
    return decode_push(stream, &result->list, &silo, sizeof silo);
}

/* Decodes one page. The answer about a single silo has the same fields. */
static qvt_status decode(struct query *query, qvt_slice answer, qvt_error *error)
{
    qvt_capabilities *result = LIST_ENTRY(query, struct capabilities_call, query)->result;
    const char *store_id = "";
    quark_version_v1_ListSiloCapabilitiesResponse response = quark_version_v1_ListSiloCapabilitiesResponse_init_zero;

    result->next_page = "";
    response.position.store_id = decode_text(&store_id);
    response.capabilities = decode_each(read_silo, result);
    response.next_page_token = decode_text(&result->next_page);
    QVT_TRY(
        decode_message(answer, &result->arena, quark_version_v1_ListSiloCapabilitiesResponse_fields, &response, error));

    decode_answer(&response.position, store_id, &response.cache_ttl, response.has_age ? &response.age : NULL,
                  &result->answer);
    query->is_aged = response.has_age;
    query->again = result->next_page[0] != '\0';
    return QVT_OK;
}

static qvt_status encode(struct query *query, struct buf *out)
{
    const struct capabilities_call *capabilities_call = LIST_ENTRY(query, struct capabilities_call, query);
    if (capabilities_call->query.method == METHOD(GET_SILO_CAPABILITIES)) {
        quark_version_v1_GetSiloCapabilitiesRequest request = quark_version_v1_GetSiloCapabilitiesRequest_init_zero;
        request.cluster = pack_text(query->client->cluster);
        request.silo_id = pack_text(capabilities_call->silo_id);
        return pack_message(out, quark_version_v1_GetSiloCapabilitiesRequest_fields, &request);
    }

    quark_version_v1_ListSiloCapabilitiesRequest request = quark_version_v1_ListSiloCapabilitiesRequest_init_zero;
    request.cluster = pack_text(query->client->cluster);
    request.page_token = pack_text(capabilities_call->result->next_page);
    return pack_message(out, quark_version_v1_ListSiloCapabilitiesRequest_fields, &request);
}

static void free_capabilities_call(struct capabilities_call *capabilities_call)
{
    query_deinit(&capabilities_call->query);
    free(capabilities_call);
}

/* Makes the list an array. */
static void complete(struct capabilities_call *capabilities_call, qvt_error *error)
{
    void *array;
    qvt_capabilities *result = capabilities_call->result;
    if (decode_list_flatten(&result->list, &result->arena, sizeof(qvt_silo_versions), &array) != QVT_OK) {
        qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the capabilities");
    } else if (array == NULL && capabilities_call->query.method == METHOD(GET_SILO_CAPABILITIES)) {
        qvt_error_set(error, QVT_INTERNAL, NULL, "the tracker's answer has no silo");
    }
    result->silos = array;
}

static void on_answered(struct query *query, const qvt_error *error)
{
    struct capabilities_call *capabilities_call = LIST_ENTRY(query, struct capabilities_call, query);
    qvt_error end = *error;
    if (end.status == QVT_OK) {
        complete(capabilities_call, &end);
    }
    if (end.status != QVT_OK) {
        qvt_capabilities_free(capabilities_call->result);
        capabilities_call->result = NULL;
    }

    capabilities_call->on_done(capabilities_call->data, capabilities_call->result, &end);
    free_capabilities_call(capabilities_call);
}

/* Asks for all silos if silo_id is NULL. Returns NULL if memory is out. */
static struct capabilities_call *new_capabilities_call(const char *silo_id)
{
    struct capabilities_call *capabilities_call = calloc(1, sizeof *capabilities_call);
    qvt_capabilities *result = calloc(1, sizeof *result);
    if (capabilities_call == NULL || result == NULL) {
        free(capabilities_call);
        free(result);
        return NULL;
    }

    arena_init(&result->arena, DECODE_MEMORY_MAX);
    result->next_page = "";
    capabilities_call->result = result;
    capabilities_call->silo_id = silo_id;
    capabilities_call->query.method = silo_id != NULL ? METHOD(GET_SILO_CAPABILITIES) : METHOD(LIST_SILO_CAPABILITIES);
    capabilities_call->query.encode = encode;
    capabilities_call->query.decode = decode;
    capabilities_call->query.on_done = on_answered;
    return capabilities_call;
}

static qvt_status ask(struct call *call, const char *silo_id, qvt_capabilities_done *on_done, void *data)
{
    struct capabilities_call *capabilities_call = new_capabilities_call(silo_id);
    if (capabilities_call == NULL) {
        return qvt_error_set(call->error, QVT_NO_MEMORY, NULL, "no memory for the capabilities");
    }

    capabilities_call->on_done = on_done;
    capabilities_call->data = data;
    qvt_status status = query_start(&capabilities_call->query, call);
    if (status != QVT_OK) {
        qvt_capabilities_free(capabilities_call->result);
        free_capabilities_call(capabilities_call);
    }
    return status;
}

static void on_waited(void *data, qvt_capabilities *result, const qvt_error *error)
{
    call_end(data, error, result);
}

/* Answers from the snapshot. False: only the tracker can answer, for example because the silo is not watched or has no
 * versions. */
static bool find_in_snapshot(qvt_capabilities **out, qvt_client *client, const char *silo_id)
{
    qvt_answer answer;
    struct cached_silo *cached = cache_silo(&client->cache, silo_id, &answer);
    if (cached == NULL) {
        return false;
    }

    qvt_capabilities *result = calloc(1, sizeof *result);
    if (result == NULL) {
        cached_silo_unref(cached);
        return false;
    }

    const struct version_set *set = cached->versions->set;
    arena_init(&result->arena, 0);
    result->answer = answer;
    result->cached = cached;
    result->single = (qvt_silo_versions){cached->silo_id, cached->incarnation, set->versions, set->count};
    result->silos = &result->single;
    result->list.count = 1;

    *out = result;
    return true;
}

/* silo_id NULL: all silos. on_done NULL: waits, and sets *out. */
static qvt_status read_capabilities(qvt_capabilities **out, qvt_client *client, const char *silo_id,
                                    const qvt_call_options *options, qvt_capabilities_done *on_done, void *data)
{
    struct call call;
    QVT_TRY(call_read(&call, client, options));

    if (on_done == NULL && silo_id != NULL && find_in_snapshot(out, client, silo_id)) {
        return QVT_OK;
    }

    QVT_TRY(call_allow(&call, on_done == NULL));
    if (on_done != NULL) {
        (void)!ask(&call, silo_id, on_done, data);
        return call_finish(&call);
    }

    call_prepare(&call);
    QVT_TRY(call_wait(&call, ask(&call, silo_id, on_waited, &call)));
    *out = call.result;
    return QVT_OK;
}

qvt_status qvt_client_silo_capabilities(qvt_capabilities **out, qvt_client *client, const char *silo_id,
                                        const qvt_call_options *call)
{
    return read_capabilities(out, client, silo_id != NULL ? silo_id : "", call, NULL, NULL);
}

qvt_status qvt_client_list_capabilities(qvt_capabilities **out, qvt_client *client, const qvt_call_options *call)
{
    return read_capabilities(out, client, NULL, call, NULL, NULL);
}

qvt_status qvt_client_silo_capabilities_async(qvt_client *client, const char *silo_id, const qvt_call_options *call,
                                              qvt_capabilities_done *on_done, void *data)
{
    return read_capabilities(NULL, client, silo_id != NULL ? silo_id : "", call, on_done, data);
}

qvt_status qvt_client_list_capabilities_async(qvt_client *client, const qvt_call_options *call,
                                              qvt_capabilities_done *on_done, void *data)
{
    return read_capabilities(NULL, client, NULL, call, on_done, data);
}

size_t qvt_capabilities_count(const qvt_capabilities *capabilities)
{
    return capabilities->list.count;
}

const qvt_silo_versions *qvt_capabilities_silo(const qvt_capabilities *capabilities, size_t index)
{
    QVT_ASSERT(index < capabilities->list.count);
    return &capabilities->silos[index];
}

const qvt_actor_version *qvt_capabilities_find(const qvt_capabilities *capabilities, size_t index,
                                               const char *actor_type)
{
    const qvt_silo_versions *silo = qvt_capabilities_silo(capabilities, index);
    return version_find(silo->versions, silo->version_count, actor_type);
}

const qvt_answer *qvt_capabilities_answer(const qvt_capabilities *capabilities)
{
    return &capabilities->answer;
}

void qvt_capabilities_free(qvt_capabilities *capabilities)
{
    if (capabilities != NULL) {
        arena_deinit(&capabilities->arena);
        cached_silo_unref(capabilities->cached);
        free(capabilities);
    }
}
