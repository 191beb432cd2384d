#include "client/lib/cache/relay.h"

#include <stdlib.h>

#include "base/check.h"
#include "client/lib/cache/lookup.h"
#include "client/lib/cache/pick.h"
#include "client/lib/core/client.h"

/* ---- declared queries ---- */

static void on_declared(struct job *job)
{
    struct cached_query *query = LIST_ENTRY(job, struct cached_query, posting);
    struct cache *cache = query->cache;

    cache->demand.remembered.keeps_all = true;
    client_demand_note(&cache->demand, query, 1);
    cache_watch_anyway(cache, query->request.actor_type);
    free(query);
}

qvt_status relay_declare(qvt_client *client, const qvt_find_request *request)
{
    struct cached_query *query = cached_query_new(request, QUERY_PICK);
    if (query == NULL) {
        return QVT_NO_MEMORY;
    }

    query->posting.run = on_declared;
    query->cache = &client->cache;
    loop_post(&client->loop, &query->posting);
    return QVT_OK;
}

/* ---- picks ---- */

static bool was_tried(struct relay_tried tried, const qvt_found_silo *silo)
{
    for (size_t i = 0; i < tried.count; i++) {
        if (tried.incarnations[i] == silo->incarnation) {
            return true;
        }
    }
    return false;
}

/* A silo of a list. `silo` is NULL if the call has tried the whole list. */
struct candidate {
    const qvt_found_silo *silo;
    enum silence_level level;
};

static bool is_better(struct candidate one, struct candidate other)
{
    return one.silo != NULL && (other.silo == NULL || one.level < other.level);
}

static struct candidate best_untried(struct silences *silences, const struct found_silos *silo_list,
                                     struct relay_tried tried)
{
    struct candidate best = {.silo = NULL};
    for (const qvt_found_silo *silo = silo_list->silos; silo < silo_list->silos + silo_list->count; silo++) {
        const struct candidate each = {silo, silence_level_of(silences, silo)};
        if (!was_tried(tried, silo) && is_better(each, best)) {
            best = each;
        }
    }
    return best;
}

/* As in a first pick, the spares count only if the whole route is silent. The call has been counted as a find already.
 * INVALID_ARGUMENT, NO_MEMORY. */
static qvt_status pick_untried(struct found_silos **out, const qvt_found_silo **silo, struct silences *silences,
                               struct type_table *table, const qvt_find_request *request, struct relay_tried tried,
                               qvt_error *error)
{
    const uint32_t slot = found_silos_slot(request, reader_random(reader_of_thread()));
    QVT_TRY(found_silos_pick(out, table, request, slot, 0, error));
    struct candidate best = best_untried(silences, *out, tried);

    struct found_silos *spares;
    if (type_table_has_spares(table) && silence_lowest_level(silences, *out) != SILENCE_NONE &&
        found_silos_pick_spares(&spares, table, request, slot) == QVT_OK) {
        const struct candidate spare = best_untried(silences, spares, tried);
        if (is_better(spare, best)) {
            found_silos_unref(*out);
            *out = spares;
            best = spare;
        } else {
            found_silos_unref(spares);
        }
    }

    *silo = best.silo;
    if (best.silo != NULL) {
        silence_count_pick(silences, best.silo->incarnation, best.silo->incarnation);
    }
    return QVT_OK;
}

static qvt_status pick_first(qvt_find_result **out, const qvt_found_silo **best, qvt_client *client,
                             const qvt_find_request *request, struct relay_tried tried, qvt_error *error)
{
    if (!pick_cached(client, request, out, error)) {
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "the routes are not known yet");
    }
    if (*out == NULL) {
        return error->status;
    }

    if (qvt_find_result_count(*out) > 0 && !was_tried(tried, qvt_find_result_silo(*out, 0))) {
        *best = qvt_find_result_silo(*out, 0);
    }
    return QVT_OK;
}

qvt_status relay_pick(qvt_find_result **out, const qvt_found_silo **best, qvt_client *client,
                      const qvt_find_request *request, struct relay_tried tried, qvt_error *error)
{
    qvt_answer answer;
    struct type_table *table = tried.count > 0 ? cache_borrow_table(&client->cache, request, &answer) : NULL;
    *out = NULL;
    *best = NULL;

    /* With homes, a pick has only one silo. */
    if (table == NULL || table->slots != NULL) {
        type_table_unref(table);
        return pick_first(out, best, client, request, tried, error);
    }

    struct found_silos *silo_list;
    qvt_status status = pick_untried(&silo_list, best, &client->silences, table, request, tried, error);
    type_table_unref(table);
    if (status == QVT_OK) {
        status = result_new(out, silo_list, &answer);
    }

    if (status == QVT_NO_MEMORY) {
        *best = NULL;
        qvt_error_set(error, status, NULL, "no memory for the result");
    }
    return status;
}
