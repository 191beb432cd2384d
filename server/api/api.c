/* The life of the service, and its turns.
 *
 * At the start, the service asks the store for its clusters and opens each of them. It is ready when all are loaded.
 * A shared store is asked again every second, because other trackers create clusters too. A turn runs the replicas
 * and upgrades of the clusters that have work, then the watches, then one slow read.
 *
 * If a shared store does not answer, the service logs that and asks again. If a store of its own cannot list its
 * clusters, or a cluster cannot be loaded at the start, the observer gets the error. Closing refuses all calls that
 * wait, and frees the service after its last replica has closed. */
#include "server/api/api.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/hex.h"
#include "base/minmax.h"
#include "quark/version/v1/version_tracker.methods.h"
#include "server/api/find/demand.h"
#include "server/api/handlers.h"
#include "server/api/read.h"
#include "server/api/api_impl.h"
#include "server/api/watch/watch.h"
#include "server/api/write.h"

#define LIST_EVERY_US INT64_C(1000000)
#define LIST_AGAIN_US INT64_C(200000)
#define REFUSAL_KEPT_US INT64_C(10000000)

/* A read handles so many silos in one turn. That takes about a millisecond. */
enum { SILOS_A_TURN = 2000 };

void service_wake(struct service *service)
{
    if (!service->turn_wanted) {
        service->turn_wanted = true;
        service->options.observer.on_wake(service->options.observer.data);
    }
}

/* ---- what the log says of a store that fails ---- */

/* Whether it is time to log the outage. A short one is not logged. */
static bool outage_is_news(struct outage *outage, bool fails, int64_t now_us)
{
    if (!fails) {
        *outage = (struct outage){.since_us = 0};
        return false;
    }
    outage->since_us = outage->since_us == 0 ? now_us : outage->since_us;
    if (outage->told || now_us - outage->since_us < REPLICA_SILENCE_US) {
        return false;
    }
    outage->told = true;
    return true;
}

static void note_load(struct cluster *cluster, int64_t now_us)
{
    qvt_error error;
    bool failed = replica_load_failed(cluster->replica) && replica_ready(cluster->replica, &error) != QVT_OK;
    /* The store has the cluster, and loading it may take long. Until then, nobody may read it as empty. */
    cluster->known_empty = cluster->known_empty && !(failed && cluster->listed);
    if (outage_is_news(&cluster->load_outage, failed, now_us)) {
        log_write(cluster->service->options.log, LOG_WARN, "records not loaded", log_text("cluster", cluster->name),
                  log_text("why", error.message));
    }
}

static void note_degraded(struct cluster *cluster)
{
    const struct log *log = cluster->service->options.log;
    uint32_t age_ms = replica_mirror_age_ms(cluster->replica);
    if (cluster->degraded == (age_ms > 0)) {
        return;
    }
    cluster->degraded = age_ms > 0;
    cluster->generation++;
    cluster->has_news = true;
    if (cluster->degraded) {
        log_write(log, LOG_WARN, "store out of reach", log_text("cluster", cluster->name), log_uint("age_ms", age_ms));
    } else {
        log_write(log, LOG_INFO, "store answers again", log_text("cluster", cluster->name));
    }
}

void service_note_store(struct service *service)
{
    const qvt_error *failure = &store_metrics(service->options.store)->failure;
    bool fails = failure->status != QVT_OK;
    if (service->store_fails == fails) {
        return;
    }
    service->store_fails = fails;
    if (fails) {
        log_write(service->options.log, LOG_ERROR, "store refuses writes",
                  log_text("code", qvt_status_name(failure->status)), log_text("why", failure->message));
    } else {
        log_write(service->options.log, LOG_INFO, "store takes writes again", log_text("code", "OK"));
    }
}

/* Logs that all leases began anew. A pause of expiry because of silent silos is a change, and is logged as one. */
static void note_new_leases(struct cluster *cluster)
{
    int64_t renewed_us = replica_renewed_us(cluster->replica);
    if (cluster->renewed_us == renewed_us || replica_ready(cluster->replica, NULL) != QVT_OK) {
        return;
    }
    struct replica_expiry_delay expiry_delay = replica_expiry_delay(cluster->replica);
    if (expiry_delay.reason == EXPIRY_DELAY_NEW_LEASES) {
        log_write(cluster->service->options.log, LOG_INFO, "leases began anew", log_text("cluster", cluster->name),
                  log_text("why", "silos could not be heard before"),
                  log_int("ends_in_ms", expiry_delay.left_us / 1000));
    }
    cluster->renewed_us = renewed_us;
}

/* Logs if the cluster's records cannot be loaded, if the store is out of reach, and if all leases began anew. */
static void note_state(struct cluster *cluster, int64_t now_us)
{
    note_load(cluster, now_us);
    note_degraded(cluster);
    note_new_leases(cluster);
}

/* ---- the store's clusters ---- */

/* Somebody else may have written names into the store that no cluster can have. They are skipped, with one line in the
 * log for as long as there are any. */
static qvt_status open_listed(struct service *service, const char *const *names, size_t count, qvt_error *error)
{
    bool foreign = false;
    for (size_t i = 0; i < count; i++) {
        struct cluster *cluster = NULL;
        if (validate_cluster(qvt_slice_text(names[i]), "cluster", error) == QVT_OK) {
            QVT_TRY(cluster_open(service, names[i], CLUSTER_LOAD, &cluster, error));
            continue;
        }
        if (!service->foreign_noted) {
            log_write(service->options.log, LOG_WARN, "foreign cluster skipped", log_text("cluster", names[i]),
                      log_text("why", error->message));
        }
        service->foreign_noted = foreign = true;
    }
    service->foreign_noted = foreign;
    return QVT_OK;
}

static void take_list(struct service *service, const char *const *names, size_t count, int64_t now_us)
{
    qvt_error error;
    service->heard_us = now_us;
    if (open_listed(service, names, count, &error) == QVT_OK) {
        service->listed = true;
    } else if (!service->listed) {
        service->fault = error;
    }
}

/* A shared store may be out of reach for a while, so it is asked again. A failure of any other store is a fault, and so
 * is a store that does not fit the flags. */
static void on_list(void *data, qvt_status status, const char *const *names, size_t count, const qvt_error *error)
{
    struct service *service = data;
    bool shared = store_is_shared(service->options.store);
    int64_t now_us = store_monotonic_us(service->options.store);
    const char *why = error != NULL ? error->message : qvt_status_text(status);
    service->listing = false;
    if (service->on_closed != NULL) {
        service_closed_one(service);
        return;
    }
    service->list_us = !shared ? INT64_MAX : now_us + (status == QVT_OK ? LIST_EVERY_US : LIST_AGAIN_US);
    if (outage_is_news(&service->list_outage, status != QVT_OK, now_us)) {
        log_write(service->options.log, LOG_WARN, "clusters not listed", log_text("why", why));
    }
    if (status == QVT_OK) {
        take_list(service, names, count, now_us);
    } else if (!shared) {
        (void)qvt_error_set(&service->fault, status, NULL, "the store's clusters cannot be listed: %s", why);
    } else if (status == QVT_FAILED_PRECONDITION) {
        (void)qvt_error_set(&service->fault, status, NULL, "%s", why);
    }
    service_wake(service);
}

static void list_clusters(struct service *service)
{
    service->listing = true;
    service->listings++;
    store_list(service->options.store, on_list, service);
}

uint32_t service_list_age_ms(const struct service *service)
{
    const struct store *store = service->options.store;
    int64_t silence_us = store_is_shared(store) ? store_monotonic_us(store) - service->heard_us : 0;
    int64_t age_ms = silence_us > REPLICA_SILENCE_US ? silence_us / 1000 : 0;
    return age_ms > UINT32_MAX ? UINT32_MAX : (uint32_t)age_ms;
}

/* ---- readiness ---- */

qvt_status service_ready(const struct service *service, qvt_error *error)
{
    if (service->fault.status != QVT_OK) {
        return qvt_error_set(error, service->fault.status, service->fault.reason, "%s", service->fault.message);
    }
    if (service->ready) {
        return QVT_OK;
    }
    (void)qvt_error_set(error, QVT_UNAVAILABLE, "WARMING_UP", "records are being loaded");
    if (error != NULL) {
        error->retry_delay_ms = 100;
    }
    return QVT_UNAVAILABLE;
}

/* Until when a store that is not shared counts as refusing writes; 0: it does not. The refusal must end by itself:
 * while it lasts, load balancers may send no write that could show that the store works again. */
static int64_t refuses_until_us(const struct service *service)
{
    const struct store *store = service->options.store;
    const struct store_metrics *metrics = store_metrics(store);
    int64_t until_us = metrics->failed_us + REFUSAL_KEPT_US;
    bool refuses = !store_is_shared(store) && metrics->failure.status != QVT_OK;
    return refuses && until_us > store_monotonic_us(store) ? until_us : 0;
}

/* Whether the store answers for at least one cluster. A Redis that takes no writes also fails the check of the head,
 * because that check writes the time. */
static bool is_store_there(const struct service *service)
{
    bool is_any_loaded = false;
    for (size_t i = 0; i < service->cluster_count; i++) {
        const struct replica *replica = service->clusters[i]->replica;
        bool is_loaded = replica_ready(replica, NULL) == QVT_OK;
        if (is_loaded && replica_mirror_age_ms(replica) == 0) {
            return true;
        }
        is_any_loaded = is_any_loaded || is_loaded;
    }
    return !is_any_loaded && service_list_age_ms(service) == 0;
}

bool service_is_writable(const struct service *service)
{
    return service_ready(service, NULL) == QVT_OK && refuses_until_us(service) == 0 && is_store_there(service);
}

static bool is_warming_up(const qvt_error *error)
{
    return error->reason != NULL && strcmp(error->reason, "WARMING_UP") == 0;
}

/* Tells the observer when the store's clusters are all loaded, or one cannot be. */
static void check_loading(struct service *service)
{
    qvt_error error;
    for (size_t i = 0; service->listed && i < service->cluster_count; i++) {
        if (replica_ready(service->clusters[i]->replica, &error) == QVT_OK) {
            continue;
        }
        if (is_warming_up(&error)) {
            return;
        }
        service->fault = error;
        break;
    }
    if (service->listed || service->fault.status != QVT_OK) {
        service->ready = service->fault.status == QVT_OK;
        service->options.observer.on_ready(service->options.observer.data, &service->fault);
    }
}

/* Fails the writes that wait for a new cluster if its replica could not load it. If the next try may succeed, they
 * wait a while longer. That is so when a node of the store is down, or has redirected to another node. */
static void check_waiting(struct cluster *cluster, int64_t now_us)
{
    qvt_error error;
    if (list_is_empty(&cluster->waiting) || !replica_load_failed(cluster->replica) ||
        replica_ready(cluster->replica, &error) == QVT_OK) {
        return;
    }
    if (!is_warming_up(&error) || cluster->waiting_till_us <= now_us) {
        cluster->asked_us = now_us;
        write_fail_waiting(cluster, &error);
    }
}

int64_t service_found_us(struct service *service)
{
    uint64_t finds = service->finds_placed + service->metrics.finds_from_cache;
    if (service->finds_seen != finds || service->route_waits.count > 0) {
        service->finds_seen = finds;
        service->found_us = store_monotonic_us(service->options.store);
    }
    return service->found_us;
}

/* ---- turns ---- */

static void turn_cluster(struct cluster *cluster, int64_t now_us)
{
    if (cluster->woken || replica_deadline_us(cluster->replica) <= now_us) {
        cluster->woken = false;
        replica_turn(cluster->replica);
    }
    upgrade_turn(cluster->upgrade, now_us);
    change_log_flush(&cluster->changes, cluster->service->options.log, cluster->name);
    check_waiting(cluster, now_us);
    note_state(cluster, now_us);
}

void service_turn(struct service *service)
{
    int64_t now_us = store_monotonic_us(service->options.store);
    service->turn_wanted = false;
    finds_turn(service, now_us);
    (void)service_found_us(service);
    clusters_begin_turn(service, now_us);
    for (struct list *node = service->turning.next; node != &service->turning; node = node->next) {
        turn_cluster(LIST_ENTRY(node, struct cluster, in_turn), now_us);
    }
    service_note_store(service);
    if (!service->listing && (service->list_us <= now_us || cluster_lists_want_listing(service))) {
        list_clusters(service);
    }
    cluster_lists_settle(service, NULL);
    watch_turn(service, now_us);
    route_waits_turn(service, now_us);
    clusters_end_turn(service, now_us);
    slow_reads_turn(service);
    if (!service->ready) {
        check_loading(service);
    }
}

int64_t service_deadline_us(const struct service *service)
{
    int64_t deadline_us = earlier_of(watch_deadline_us(service), service->listing ? INT64_MAX : service->list_us);
    int64_t refuses_us = refuses_until_us(service);
    deadline_us = earlier_of(deadline_us, finds_deadline_us(service));
    deadline_us = earlier_of(deadline_us, route_waits_deadline_us(&service->route_waits));
    deadline_us = refuses_us > 0 ? earlier_of(deadline_us, refuses_us) : deadline_us;
    return earlier_of(deadline_us, clusters_deadline_us(service));
}

/* ---- start and end ---- */

qvt_status service_refuse_stopping(qvt_error *error)
{
    return qvt_error_set(error, QVT_UNAVAILABLE, "SHUTTING_DOWN", "the server is shutting down");
}

static void name_tracker(struct service *service)
{
    *hex_write_u64(service->tracker, entropy_u64(service->options.entropy)) = '\0';
}

qvt_status service_new(struct service **out, const struct service_options *options)
{
    struct service *service = calloc(1, sizeof(*service));
    if (service == NULL) {
        return QVT_NO_MEMORY;
    }
    service->options = *options;
    service->cache =
        (struct answer_cache){.bytes_max = options->find_cache_bytes, .on_served = finds_on_served, .data = service};
    service->found_us = INT64_MIN;
    list_init(&service->ticking);
    list_init(&service->slow_reads);
    list_init(&service->late_reads);
    route_waits_init(&service->route_waits);
    service->silos_a_turn = SILOS_A_TURN;
    list_init(&service->touched);
    list_init(&service->turning);
    list_init(&service->filters);
    list_init(&service->cluster_lists);
    qvt_status status = registry_new(&service->empty, &options->limits);
    if (status != QVT_OK) {
        free(service);
        return status;
    }
    name_tracker(service);
    *out = service;
    list_clusters(service);
    return QVT_OK;
}

static void free_service(struct service *service)
{
    void (*on_closed)(void *data) = service->on_closed;
    void *data = service->on_closed_data;
    registry_free(service->empty);
    answer_cache_deinit(&service->cache);
    buf_deinit(&service->candidates);
    buf_deinit(&service->scratch);
    buf_deinit(&service->page_token);
    buf_deinit(&service->shares.list);
    free(service->clusters);
    deadlines_deinit(&service->due);
    free(service);
    on_closed(data);
}

void service_closed_one(struct service *service)
{
    if (--service->closing == 0 && service->on_closed != NULL) {
        free_service(service);
    }
}

void service_close(struct service *service, void (*on_closed)(void *data), void *data)
{
    qvt_error error;
    (void)service_refuse_stopping(&error);
    service->on_closed = on_closed;
    service->on_closed_data = data;
    service->closing += service->listing ? 2 : 1;
    service_drain(service);
    cluster_lists_settle(service, &error);
    slow_reads_refuse(service, &error);
    while (service->cluster_count > 0) {
        struct cluster *cluster = service->clusters[service->cluster_count - 1];
        write_fail_waiting(cluster, &error);
        cluster_close(cluster);
    }
    service_closed_one(service);
}
