/* The other silos, as the watch shows them. */
#include <stdlib.h>

#include "client/lib/host/homes/homes.h"

static const char *peer_name(const void *item)
{
    return ((const struct peer *)item)->cached->silo_id;
}

static void free_peer(struct homes *homes, struct peer *peer)
{
    if (peer != NULL) {
        if (peer->channel != NULL) {
            qvt_rpc_channel_close(peer->channel, homes_on_closed, homes);
        }
        cached_silo_unref(peer->cached);
        free(peer);
    }
}

void peers_remove(struct homes *homes, const char *silo_id)
{
    struct peer *peer = table_find_named(&homes->peers, peer_name, silo_id);
    if (peer != NULL) {
        pthread_mutex_lock(&homes->peers_lock);
        table_remove_named(&homes->peers, peer_name(peer), peer);
        pthread_mutex_unlock(&homes->peers_lock);
        free_peer(homes, peer);
    }
}

static bool is_same_server(const struct peer *a, const struct peer *b)
{
    return a->port == b->port && strcmp(a->cached->address, b->cached->address) == 0 &&
           strcmp(a->certificate, b->certificate) == 0;
}

static qvt_status replace_peer(struct homes *homes, struct peer *peer)
{
    struct peer *before = table_find_named(&homes->peers, peer_name, peer->cached->silo_id);
    pthread_mutex_lock(&homes->peers_lock);
    if (before != NULL) {
        table_remove_named(&homes->peers, peer_name(before), before);
    }
    const qvt_status status = table_add_named(&homes->peers, peer->cached->silo_id, peer);
    pthread_mutex_unlock(&homes->peers_lock);

    if (before != NULL && is_same_server(before, peer)) {
        peer->channel = before->channel;
        before->channel = NULL;
    }
    free_peer(homes, before);
    return status;
}

qvt_status peers_put(struct homes *homes, const qvt_silo_info *info)
{
    if (info->status == QVT_SILO_STATUS_DEAD || info->peer_port == 0 || info->peer_certificate[0] == '\0') {
        peers_remove(homes, info->silo_id);
        return QVT_OK;
    }

    const size_t size = strlen(info->peer_certificate) + 1;
    struct peer *peer = malloc(sizeof *peer + size);
    if (peer == NULL) {
        return QVT_NO_MEMORY;
    }

    *peer = (struct peer){.port = info->peer_port, .is_listed = true};
    memcpy(peer->certificate, info->peer_certificate, size);
    if (cached_silo_new(&peer->cached, &homes->versions, info) != QVT_OK || replace_peer(homes, peer) != QVT_OK) {
        free_peer(homes, peer);
        return QVT_NO_MEMORY;
    }
    return QVT_OK;
}

void peers_unlist(struct homes *homes)
{
    struct peer *peer;
    for (size_t cursor = 0; (peer = table_next(&homes->peers, &cursor)) != NULL;) {
        peer->is_listed = false;
    }
}

void peers_sweep(struct homes *homes)
{
    struct peer *peer;
    for (size_t cursor = 0; (peer = table_next(&homes->peers, &cursor)) != NULL;) {
        if (!peer->is_listed) {
            pthread_mutex_lock(&homes->peers_lock);
            table_remove_at(&homes->peers, &cursor);
            pthread_mutex_unlock(&homes->peers_lock);
            free_peer(homes, peer);
        }
    }
}

struct peer *peers_find(const struct homes *homes, uint64_t incarnation)
{
    struct peer *peer;
    size_t cursor = 0;
    while ((peer = table_next(&homes->peers, &cursor)) != NULL && peer->cached->incarnation != incarnation) {}
    return peer;
}

static const qvt_actor_version *version_in(const struct version_set *set, const char *actor_type)
{
    return version_find(set->versions, set->count, actor_type);
}

static bool can_take(const struct cached_silo *silo, const qvt_actor_version *own)
{
    const qvt_actor_version *its = version_in(silo->versions->set, own->actor_type);
    if (its == NULL || silo->status != SILO_STATUS_ACTIVE || silo->scheduling != SCHEDULING_SCHEDULABLE) {
        return false;
    }
    const struct state_schema schema = state_schema_make(its->reads_min, its->reads_max, its->writes);
    return !its->has_state_schema || !own->has_state_schema || state_schema_reads(&schema, own->writes);
}

bool peers_have_taker(struct homes *homes, const struct silo_copy *own)
{
    bool has_taker = false;
    for (size_t i = 0; i < homes->options.type_count && !has_taker; i++) {
        const qvt_actor_version *version = version_in(own->versions, homes->options.types[i].actor_type);
        const bool holds_slots = host_slots_of(homes->host, version->actor_type) > 0;

        pthread_mutex_lock(&homes->peers_lock);
        const struct peer *peer;
        for (size_t cursor = 0; holds_slots && !has_taker && (peer = table_next(&homes->peers, &cursor)) != NULL;) {
            has_taker = strcmp(peer->cached->silo_id, own->options.silo_id) != 0 && can_take(peer->cached, version);
        }
        pthread_mutex_unlock(&homes->peers_lock);
    }
    return has_taker;
}

bool peers_lack_drain_of(struct homes *homes, const char *silo_id)
{
    pthread_mutex_lock(&homes->peers_lock);
    const struct peer *peer = table_find_named(&homes->peers, peer_name, silo_id);
    const bool lacks_drain = peer != NULL && peer->cached->scheduling != SCHEDULING_DRAINING;
    pthread_mutex_unlock(&homes->peers_lock);
    return lacks_drain;
}

void peers_give_back(void *data, const qvt_returned_message *message, uint64_t holder)
{
    struct homes *homes = data;
    qvt_returned_message returned = *message;
    qvt_found_silo found;

    struct cached_silo *silo = NULL;
    pthread_mutex_lock(&homes->peers_lock);
    const struct peer *peer = peers_find(homes, holder);
    if (peer != NULL && !peer->cached->is_displaced) {
        silo = cached_silo_ref(peer->cached);
    }
    pthread_mutex_unlock(&homes->peers_lock);

    const qvt_actor_version *version = NULL;
    if (silo != NULL) {
        version = version_in(silo->versions->set, message->actor_type);
    }
    if (version != NULL) {
        found = type_host_show(&(struct type_host){silo, version->version});
        returned.holder = &found;
    }

    homes->options.on_returned(homes->options.data, &returned);
    cached_silo_unref(silo);
}
