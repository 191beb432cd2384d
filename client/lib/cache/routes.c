/* qvt_client_routes and qvt_client_acknowledge. */
#include "client/lib/cache/routes.h"

#include <stdlib.h>

#include "base/check.h"
#include "client/lib/core/call.h"
#include "client/lib/core/client.h"
#include "client/lib/core/options.h"
#include "client/lib/core/watch.h"
#include "rules/validate.h"

_Static_assert(QVT_ROUTES_SLOTS == ROLLOUT_SLOTS, "the header names the number of slots");

static qvt_status route_table(struct routes **out, const struct type_table *table, const struct placement_query *query)
{
    struct route_home homes[ROLLOUT_SLOTS];
    for (uint32_t slot = 0; table->slots != NULL && slot < ROLLOUT_SLOTS; slot++) {
        homes[slot] = (struct route_home){table->slots[slot].host, table->slots[slot].home.is_moving};
    }
    return routes_new(out, query, table->hosts->candidates, table->hosts->count, table->slots != NULL ? homes : NULL);
}

static qvt_status make_routes(qvt_routes **out, struct type_table *table, const qvt_find_request *request,
                              const qvt_answer *answer, qvt_error *error)
{
    struct parsed_query parsed_query;
    struct routes *routes = NULL;
    qvt_routes *made = NULL;
    QVT_TRY(found_silos_read_query(&parsed_query, table, request, error));

    if (route_table(&routes, table, &parsed_query.query) == QVT_OK) {
        made = malloc(sizeof *made + routes->silo_count * sizeof made->silos[0]);
    }
    if (made == NULL) {
        free(routes);
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the routes");
    }

    *made = (qvt_routes){*answer, type_table_ref(table), routes};
    for (uint32_t i = 0; i < routes->silo_count; i++) {
        made->silos[i] = type_host_show(&table->hosts->entries[routes->silos[i]]);
    }

    *out = made;
    return QVT_OK;
}

static qvt_status answer_routes(qvt_routes **out, struct cache *cache, const qvt_find_request *given, qvt_error *error)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_answer answer;
    QVT_TRY(options_read(&request, sizeof request, given, "qvt_find_request", error));
    QVT_TRY(validate_actor_type(qvt_slice_text(request.actor_type), "actor_type", error));
    if (!find_has_valid_caller(&request)) {
        return qvt_error_field(error, "caller", "caller: the name is not UTF-8");
    }
    if (!cache->is_on || request.linearizable) {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL,
                             "routes come from the snapshot, so without_cache and linearizable must be false");
    }

    request.actor_id = NULL;
    struct type_table *table = cache_borrow_table(cache, &request, &answer);
    qvt_status status;
    if (table == NULL) {
        status = qvt_error_set(error, QVT_UNAVAILABLE, NULL, "the routes are not known yet");
    } else {
        status = make_routes(out, table, &request, &answer, error);
    }
    type_table_unref(table);

    if (status != QVT_INVALID_ARGUMENT) {
        cache_post_query(cache, &request, QUERY_ROUTES, status == QVT_OK);
    }
    return status;
}

qvt_status qvt_client_routes(qvt_routes **out, qvt_client *client, const qvt_find_request *request, qvt_error *error)
{
    struct call call;
    qvt_call_options call_options = QVT_CALL_OPTIONS_INIT;
    call_options.error = error;
    QVT_TRY(call_begin(&call, client, &call_options, false));
    (void)!answer_routes(out, &client->cache, request, call.error);
    return call_finish(&call);
}

const qvt_found_silo *qvt_routes_silo(const qvt_routes *routes, uint32_t slot, size_t place)
{
    if (slot >= ROLLOUT_SLOTS) {
        return NULL;
    }

    const struct route *route = &routes->routes->slots[slot];
    return place < route->count ? &routes->silos[route->silos[place]] : NULL;
}

uint64_t qvt_routes_move(const qvt_routes *routes, uint32_t slot)
{
    return routes->table->slots != NULL && slot < ROLLOUT_SLOTS ? routes->table->slots[slot].target_term : 0;
}

const qvt_answer *qvt_routes_answer(const qvt_routes *routes)
{
    return &routes->answer;
}

void qvt_routes_free(qvt_routes *routes)
{
    if (routes != NULL) {
        type_table_unref(routes->table);
        free(routes->routes);
        free(routes);
    }
}

/* An acknowledgement on its way to the loop. */
struct ack_job {
    struct job job;
    struct cache *cache;
    qvt_position position;
};

static void on_ack_job(struct job *job)
{
    struct ack_job *ack = LIST_ENTRY(job, struct ack_job, job);
    if (!ack->cache->client->is_leaving) {
        cache_acknowledge(ack->cache, &ack->position);
    }
    free(ack);
}

qvt_status qvt_client_acknowledge(qvt_client *client, const qvt_answer *answer)
{
    if (client_is_foreign(client)) {
        return QVT_FAILED_PRECONDITION;
    }
    struct ack_job *ack = malloc(sizeof *ack);
    if (ack == NULL) {
        return QVT_NO_MEMORY;
    }
    *ack = (struct ack_job){{.run = on_ack_job}, &client->cache, answer->position};
    loop_post(&client->loop, &ack->job);
    return QVT_OK;
}
