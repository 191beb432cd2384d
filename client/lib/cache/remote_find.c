#include "client/lib/cache/remote_find.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "client/lib/cache/lookup.h"
#include "client/lib/cache/pick.h"
#include "client/lib/codec/decode.h"
#include "client/lib/codec/field_tables.h"
#include "client/lib/codec/pack.h"
#include "client/lib/core/client.h"
#include "client/lib/core/query.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"

/* A find that was sent to the tracker. */
struct remote_find {
    struct query query;
    struct found_silos *silo_list; /* filled from the tracker's answer */
    qvt_answer answer;
    bool has_home;
    qvt_home home;
    const qvt_find_request *request; /* valid until the request is encoded */
    struct cached_query *asked;      /* a copy of the request, without its actor id */
    qvt_find_done *on_done;
    void *data;
};

static bool read_silo(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    qvt_found_silo silo;
    (void)field;
    return binder_decode(stream, &found_silo_fields, &silo) && decode_push(stream, *arg, &silo, sizeof silo);
}

static bool read_dropped_silo(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    qvt_dropped_silo silo;
    (void)field;
    return binder_decode(stream, &dropped_silo_fields, &silo) && decode_push(stream, *arg, &silo, sizeof silo);
}

static qvt_status decode(struct query *query, qvt_slice answer, qvt_error *error)
{
    struct remote_find *remote_find = LIST_ENTRY(query, struct remote_find, query);
    struct found_silos *silo_list = remote_find->silo_list;
    struct decode_list silos = {.count = 0}, dropped = {.count = 0};
    const char *store_id = "";
    void *array;

    quark_version_v1_FindCompatibleSilosResponse response = quark_version_v1_FindCompatibleSilosResponse_init_zero;
    response.position.store_id = decode_text(&store_id);
    response.silos = decode_each(read_silo, &silos);
    response.dropped = decode_each(read_dropped_silo, &dropped);
    QVT_TRY(decode_message(answer, &silo_list->arena, quark_version_v1_FindCompatibleSilosResponse_fields, &response,
                           error));

    QVT_TRY(decode_list_flatten(&silos, &silo_list->arena, sizeof(qvt_found_silo), &array));
    silo_list->silos = array;
    silo_list->count = silos.count;
    QVT_TRY(decode_list_flatten(&dropped, &silo_list->arena, sizeof(qvt_dropped_silo), &array));
    silo_list->dropped = array;
    silo_list->dropped_count = dropped.count;

    int reason = decode_enum((int)response.empty_reason, QVT_EMPTY_NO_MATCHING_LABELS);
    if (silos.count > 0) {
        silo_list->empty_reason = QVT_EMPTY_NOT;
    } else if (reason > 0) {
        silo_list->empty_reason = (qvt_empty_reason)reason;
    } else {
        silo_list->empty_reason = QVT_EMPTY_NONE_ELIGIBLE;
    }
    silo_list->is_other_version = response.other_version;

    const bool is_here =
        silos.count > 0 && silo_list->silos[0].incarnation == query->client->registration.held.incarnation;
    query->is_aged = response.has_age;
    remote_find->has_home = response.has_home;
    remote_find->home = (qvt_home){response.home.term, response.home.slot, response.home.moving, is_here};
    decode_answer(&response.position, store_id, &response.cache_ttl, response.has_age ? &response.age : NULL,
                  &remote_find->answer);
    return QVT_OK;
}

static qvt_status encode(struct query *query, struct buf *out)
{
    const struct remote_find *remote_find = LIST_ENTRY(query, struct remote_find, query);
    const qvt_find_request *find = remote_find->request;
    struct silo_names names;
    char version[SEMVER_TEXT_MAX + 1];
    quark_version_v1_FindCompatibleSilosRequest request = quark_version_v1_FindCompatibleSilosRequest_init_zero;
    facts_read_silo_names(&query->client->facts, &names);

    request.cluster = pack_text(query->client->cluster);
    request.actor_type = pack_text(find->actor_type);
    request.version = pack_text(pack_plain_version(find->version, version));
    request.range = pack_text(find->range);
    request.actor_id = pack_text(find->actor_id);
    request.has_contract_fingerprint = find->has_contract_fingerprint;
    request.contract_fingerprint = find->contract_fingerprint;
    request.mode = (quark_version_v1_CompatibilityMode)find->mode;
    request.selector = (quark_version_v1_Selector)find->selector;
    request.caller = pack_text(find_caller(find, &names));
    request.silo_id = pack_text(find_silo_id(find, &names));
    request.pick = remote_find->asked->kind == QUERY_PICK;
    request.explain = find->explain;
    request.linearizable = find->linearizable;
    request.limit = silence_limit(&query->client->silences, find);
    request.has_no_older = find->has_no_older;
    request.no_older = find->no_older;
    request.labels = pack_labels(find->labels);
    request.preferred_zone_id = pack_text(find->preferred_zone_id);
    if (find->min_position != NULL) {
        request.has_min_position = true;
        request.min_position = pack_position(find->min_position);
    }

    return pack_message(out, quark_version_v1_FindCompatibleSilosRequest_fields, &request);
}

static void free_remote_find(struct remote_find *remote_find)
{
    query_deinit(&remote_find->query);
    found_silos_unref(remote_find->silo_list);
    free(remote_find->asked);
    free(remote_find);
}

/* Whether only the snapshot can decide the pick, because the tracker does not know whether a silo may pick itself. Such
 * a result is empty. */
static bool is_undecided(const struct remote_find *remote_find, const qvt_find_result *result)
{
    if (remote_find->asked->kind != QUERY_PICK || remote_find->has_home) {
        return false;
    }
    return pick_may_miss_self(remote_find->query.client, &remote_find->asked->request, result);
}

/* If all silos of the pick are silent, a pick from the snapshot replaces it and is counted instead. */
static void count_remote_pick(const struct remote_find *remote_find, const qvt_find_result *result)
{
    struct silences *silences = &remote_find->query.client->silences;
    const struct found_silos *silo_list = remote_find->silo_list;

    if (silo_list->count > 0 && silence_lowest_level(silences, silo_list) == SILENCE_NONE) {
        silence_count_pick(silences, silo_list->silos[0].incarnation, qvt_find_result_silo(result, 0)->incarnation);
    }
}

/* NO_MEMORY: *out stays NULL. */
static qvt_status make_result(qvt_find_result **out, const struct remote_find *remote_find)
{
    QVT_TRY(result_new(out, found_silos_ref(remote_find->silo_list), &remote_find->answer));
    (*out)->has_home = remote_find->has_home;
    (*out)->home = remote_find->home;
    QVT_TRY(silence_order(&remote_find->query.client->silences, remote_find->asked->request.limit, out));
    (*out)->is_undecided = is_undecided(remote_find, *out);

    if (remote_find->asked->kind == QUERY_PICK && !remote_find->has_home) {
        count_remote_pick(remote_find, *out);
    }
    return QVT_OK;
}

static void on_answered(struct query *query, const qvt_error *error)
{
    struct remote_find *remote_find = LIST_ENTRY(query, struct remote_find, query);
    qvt_find_result *result = NULL;
    qvt_error end = *error;
    if (end.status == QVT_OK) {
        client_demand_note(&query->client->cache.demand, remote_find->asked, 0);
    }
    if (end.status == QVT_OK && make_result(&result, remote_find) != QVT_OK) {
        qvt_error_set(&end, QVT_NO_MEMORY, NULL, "no memory for the result");
    }

    remote_find->on_done(remote_find->data, result, &end);
    free_remote_find(remote_find);
}

/* NULL: out of memory. */
static struct remote_find *new_remote_find(const qvt_find_request *request, enum query_kind kind)
{
    struct remote_find *remote_find = calloc(1, sizeof *remote_find);
    struct found_silos *silo_list = calloc(1, sizeof *silo_list);
    struct cached_query *asked = cached_query_new(request, kind);
    if (remote_find == NULL || silo_list == NULL || asked == NULL) {
        free(asked);
        free(remote_find);
        free(silo_list);
        return NULL;
    }

    atomic_init(&silo_list->refs, 1);
    arena_init(&silo_list->arena, DECODE_MEMORY_MAX);
    remote_find->silo_list = silo_list;
    remote_find->asked = asked;
    remote_find->query.method = METHOD(FIND_COMPATIBLE_SILOS);
    remote_find->query.encode = encode;
    remote_find->query.decode = decode;
    remote_find->query.on_done = on_answered;
    return remote_find;
}

qvt_status remote_find_start(struct call *call, const qvt_find_request *request, enum query_kind kind,
                             qvt_find_done *on_done, void *data)
{
    struct remote_find *remote_find = new_remote_find(request, kind);
    if (remote_find == NULL) {
        return qvt_error_set(call->error, QVT_NO_MEMORY, NULL, "no memory for the result");
    }

    remote_find->request = request;
    remote_find->on_done = on_done;
    remote_find->data = data;

    qvt_status status = query_start(&remote_find->query, call);
    if (status != QVT_OK) {
        free_remote_find(remote_find);
    }
    return status;
}
