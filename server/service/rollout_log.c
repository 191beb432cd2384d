/* Lines for suspicions, crashes and overflows. A change has only the new records. To see what is new in them, the cluster keeps
 * the last record of each open rollout and of each overflow. */
#include "server/propose/rollout_edit.h"
#include "server/service/service_impl.h"

static const char *verdict_name(const comparison_message *suspicion)
{
    return (int)suspicion->verdict == COMPARISON_SLOWER ? "SLOWER" : "FAILS_MORE";
}

static void write_suspicions(const struct cluster *cluster, const rollout_message *before, const rollout_message *now)
{
    for (size_t i = 0; i < now->n_actor_types && i < before->n_actor_types; i++) {
        const comparison_message *old = before->actor_types[i]->suspicion, *raised = now->actor_types[i]->suspicion;
        if ((old == NULL) != (raised == NULL)) {
            log_write(cluster->service->options.log, raised != NULL ? LOG_WARN : LOG_INFO,
                      raised != NULL ? "suspicion raised" : "suspicion cleared", log_text("cluster", cluster->name),
                      log_text("type", now->actor_types[i]->actor_type), log_text("version", now->target_version),
                      log_text("kind", verdict_name(raised != NULL ? raised : old)));
        }
    }
}

static void write_crash(const struct cluster *cluster, const rollout_message *before, const rollout_message *now)
{
    if (rollout_read_crashes(now->crashes).processes > rollout_read_crashes(before->crashes).processes) {
        log_write(cluster->service->options.log, LOG_WARN, "target silo crashed", log_text("cluster", cluster->name),
                  log_text("type", now->actor_types[0]->actor_type), log_text("version", now->target_version),
                  log_text("silo", now->crashes->silo_id), log_uint("crashes", now->crashes->count));
    }
}

static void write_overflow(const struct cluster *cluster, enum log_level level, const char *event,
                           const type_state_message *state)
{
    log_write(cluster->service->options.log, level, event, log_text("cluster", cluster->name),
              log_text("type", state->actor_type), log_text("version", state->current_version),
              log_text("to", state->target_version));
}

static bool is_kept(const struct image *image)
{
    if (image_kind(image) == RECORD_ROLLOUT) {
        return rollout_is_open(rollout_state_of(image));
    }
    return ((const type_state_message *)image_message(image))->rollout == PLACEMENT_OVERFLOW;
}

/* A freeze or a step also ends a suspicion, but these changes have their own lines. */
static void write_news(const struct cluster *cluster, uint32_t event, const struct image *before,
                       const struct image *now)
{
    if (image_kind(now) == RECORD_ROLLOUT) {
        if (before != NULL && event == CHANGE_ROLLOUT_NOTED) {
            write_suspicions(cluster, image_message(before), image_message(now));
        } else if (before != NULL && (event == CHANGE_SILO_EXPIRED || event == CHANGE_SILO_REGISTERED)) {
            write_crash(cluster, image_message(before), image_message(now));
        }
    } else if (before == NULL && is_kept(now)) {
        write_overflow(cluster, LOG_WARN, "overflow began", image_message(now));
    } else if (before != NULL && !is_kept(now)) {
        write_overflow(cluster, LOG_INFO, "overflow ended", image_message(before));
    }
}

/* ---- the records that are kept ---- */

static uint64_t hash_record(const struct image *image)
{
    return table_hash(image_key(image), image_kind(image));
}

static bool is_same_record(const void *item, const void *key)
{
    return image_kind(item) == image_kind(key) && qvt_slice_equal(image_key(item), image_key(key));
}

/* Without memory, a line may be missing or come twice. */
static void keep(struct cluster *cluster, struct image *image)
{
    if (is_kept(image) && table_reserve(&cluster->logged, 1) == QVT_OK) {
        table_add(&cluster->logged, hash_record(image), image_ref(image));
    }
}

static void keep_all(struct cluster *cluster, uint32_t kind)
{
    const struct registry *registry = replica_registry(cluster->replica);
    struct image *image = registry_record_after(registry, kind, qvt_slice_make(NULL, 0));
    for (; image != NULL && image_kind(image) == kind;
         image = registry_record_after(registry, kind, image_key(image))) {
        keep(cluster, image);
    }
}

static void note_put(struct cluster *cluster, uint32_t event, struct image *image)
{
    struct image *before = table_find(&cluster->logged, hash_record(image), is_same_record, image);
    write_news(cluster, event, before, image);
    if (before != NULL) {
        table_remove(&cluster->logged, hash_record(before), before);
        image_unref(before);
    }
    keep(cluster, image);
}

void rollout_log_note(struct cluster *cluster, const struct change *change)
{
    if (change == NULL || change->event == CHANGE_CLUSTER_DELETED) {
        rollout_log_forget(cluster);
        keep_all(cluster, RECORD_ROLLOUT);
        keep_all(cluster, RECORD_ACTOR_TYPE);
        return;
    }
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_ROLLOUT || image_kind(change->puts[i]) == RECORD_ACTOR_TYPE) {
            note_put(cluster, change->event, change->puts[i]);
        }
    }
}

void rollout_log_forget(struct cluster *cluster)
{
    struct image *image;
    size_t cursor = 0;
    while ((image = table_next(&cluster->logged, &cursor)) != NULL) {
        image_unref(image);
    }
    table_deinit(&cluster->logged);
    cluster->logged = (struct table){.slots = NULL};
}
