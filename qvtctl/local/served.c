#include "qvtctl/local/served.h"

#include <stdlib.h>
#include <string.h>

#include "base/minmax.h"
#include "qvtctl/cli/output/report.h"
#include "rules/guard/vote_kind.h"
#include "rules/guard/voter.h"
#include "rules/rollouts/rollout.h"
#include "rules/rollouts/rollout_plan.h"

enum { ACTOR_BYTES_MAX = 1024, STATUS_REFUSED = 421 };

struct request {
    struct list node; /* in served.unanswered, until the answer begins */
    struct served_requests *owner;
    uint64_t id;
    uint32_t began_s; /* served.seconds */
    struct endpoint_name endpoint;
    char actor[]; /* "": the request counts only in the totals */
};

/* ---- counting ---- */

/* As at the proxy, a path gets its own name only if several users have asked for it. It may hold a secret otherwise.
 * "": the request counts without a name. */
static const char *choose_endpoint(struct served *served, const struct request *request)
{
    if (served->endpoints == NULL) {
        served->endpoints = calloc(1, sizeof *served->endpoints);
    }
    if (served->endpoints == NULL) {
        return "";
    }

    bool is_new;
    const qvt_slice actor_type = qvt_slice_text(served->silo->versions[0].actor_type);
    const uint16_t slot = (uint16_t)rollout_slot(actor_type, qvt_slice_text(request->actor));
    const size_t place =
        endpoint_table_use(served->endpoints, request->endpoint.text, slot, VOTER_NAME_USERS_MIN, &is_new);
    return place == ENDPOINT_OTHER ? "" : request->endpoint.text;
}

/* Nobody knows which actor type a request was for, so each type of the silo gets it, as with --calls. */
static void count_request(struct served *served, const struct request *request, uint64_t latency_us, bool has_failed)
{
    const char *endpoint = request->actor[0] != '\0' ? choose_endpoint(served, request) : NULL;

    pthread_mutex_lock(&served->lock);
    const bool counts = served->client != NULL && !endpoint_is_listed(served->tolerated, request->endpoint.text);
    for (size_t i = 0; counts && i < served->silo->version_count; i++) {
        const char *actor_type = served->silo->versions[i].actor_type;
        qvt_client_note_method(served->client, actor_type, request->actor, endpoint, latency_us, has_failed);
    }
    pthread_mutex_unlock(&served->lock);
}

void served_count_with(struct served *served, qvt_client *client)
{
    pthread_mutex_lock(&served->lock);
    served->client = client;
    pthread_mutex_unlock(&served->lock);
}

void served_tolerate(struct served *served, struct endpoint_list endpoints)
{
    pthread_mutex_lock(&served->lock);
    served->tolerated = endpoint_list_copy(&served->tolerated_room, endpoints);
    pthread_mutex_unlock(&served->lock);
}

/* ---- open requests ---- */

static bool has_id(const void *item, const void *key)
{
    return ((const struct request *)item)->id == *(const uint64_t *)key;
}

static struct request *find_request(const struct served_requests *requests, uint64_t id)
{
    return table_find(&requests->table, table_hash_number(id), has_id, &id);
}

static void free_request(struct served *served, struct request *request)
{
    list_remove(&request->node);
    served->open_count--;
    free(request);
}

static void forget_request(struct served *served, struct request *request)
{
    table_remove(&request->owner->table, table_hash_number(request->id), request);
    free_request(served, request);
}

/* Health checks and scrapes usually succeed on a broken build too, so counting them would hide its failures. */
static bool is_probe(qvt_slice user_agent)
{
    static const char *const beginnings[] = {"qvtctl", TRIAL_USER_AGENT, "kube-probe/", "Prometheus/"};
    for (size_t i = 0; i < sizeof beginnings / sizeof beginnings[0]; i++) {
        if (qvt_slice_starts_with(user_agent, qvt_slice_text(beginnings[i]))) {
            return true;
        }
    }
    return false;
}

/* The tracker takes the higher of the proxy's and the silo's totals. But it would keep the votes of both, so the silo
 * casts none for a request that the proxy has seen. NULL: out of memory. */
static struct request *new_request(const struct line_begin *line)
{
    const size_t actor_len = line->is_proxied ? 0 : min_size(line->actor.len, ACTOR_BYTES_MAX);
    struct request *request = calloc(1, sizeof *request + actor_len + 1);
    if (request != NULL) {
        memcpy(request->actor, line->actor.data, actor_len);
        endpoint_fold(&request->endpoint, line->method, line->path);
    }
    return request;
}

bool served_begin(struct served *served, struct served_requests *requests, const struct line_begin *line)
{
    if (served->why_not != NULL) {
        report_notice("%s", served->why_not);
        served->why_not = NULL;
    }
    if (find_request(requests, line->id) != NULL) {
        return false;
    }
    if (served->silo == NULL || served->open_count == SERVED_OPEN_MAX || is_probe(line->user_agent)) {
        return true;
    }

    struct request *request = table_reserve(&requests->table, 1) == QVT_OK ? new_request(line) : NULL;
    if (request != NULL) {
        request->owner = requests;
        request->id = line->id;
        request->began_s = served->seconds;
        table_add(&requests->table, table_hash_number(line->id), request);
        list_push_back(&served->unanswered, &request->node);
        served->open_count++;
    }
    return true;
}

static bool is_failure(const struct line_end *line)
{
    switch (line->result) {
    case RESULT_HTTP: return vote_kind_of_status(line->code, false) == VOTE_KIND_FAILED;
    case RESULT_GRPC: return vote_is_grpc_failure(line->code);
    default: return true;
    }
}

void served_end(struct served *served, struct served_requests *requests, const struct line_end *line)
{
    struct request *request = find_request(requests, line->id);
    if (request == NULL) {
        return;
    }
    if (line->result == RESULT_OPEN) {
        list_remove(&request->node);
        return;
    }

    /* A refused request has not run. If a caller has left, it reports the silo as silent itself. */
    const bool is_refused = line->result == RESULT_HTTP && line->code == STATUS_REFUSED;
    if (!is_refused && line->result != RESULT_LEFT) {
        count_request(served, request, line->latency_us, is_failure(line));
    }
    forget_request(served, request);
}

void served_end_all(struct served *served, struct served_requests *requests)
{
    struct request *request;
    for (size_t cursor = 0; (request = table_next(&requests->table, &cursor)) != NULL;) {
        count_request(served, request, LINE_NO_LATENCY, true);
        free_request(served, request);
    }
    table_deinit(&requests->table);
}

/* This counts its own calls, and reads no clock. So if qvtctl was stopped for a while, it does not blame the requests
 * whose ends it has not read yet. */
void served_pass_second(struct served *served)
{
    served->seconds++;
    while (served_has_unanswered(served)) {
        struct request *oldest = LIST_ENTRY(served->unanswered.next, struct request, node);
        if (served->seconds - oldest->began_s <= SERVED_HANG_S) {
            return;
        }
        count_request(served, oldest, SERVED_HANG_S * UINT64_C(1000000), true);
        forget_request(served, oldest);
    }
}

void served_init(struct served *served)
{
    (void)pthread_mutex_init(&served->lock, NULL);
    list_init(&served->unanswered);
}

void served_deinit(struct served *served)
{
    (void)pthread_mutex_destroy(&served->lock);
    free(served->endpoints);
}
