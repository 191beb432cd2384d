/* The other silos, as the watch shows them. */
#include <stdlib.h>

#include "client/host/homes/homes.h"

static struct peer *peer_of(struct text_node *node)
{
    return node == NULL ? NULL : LIST_ENTRY(node, struct peer, node);
}

/* NULL: the first one, and after the last one. */
static struct peer *next_peer(const struct homes *homes, const struct peer *peer)
{
    return peer_of(text_map_next(&homes->peers, peer == NULL ? NULL : &peer->node));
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

static void remove_peer(struct homes *homes, struct peer *peer)
{
    pthread_mutex_lock(&homes->peers_lock);
    text_map_remove(&homes->peers, &peer->node);
    pthread_mutex_unlock(&homes->peers_lock);
    free_peer(homes, peer);
}

void peers_remove(struct homes *homes, const char *silo_id)
{
    struct peer *peer = peer_of(text_map_find(&homes->peers, silo_id));
    if (peer != NULL) {
        remove_peer(homes, peer);
    }
}

static bool is_same_server(const struct peer *a, const struct peer *b)
{
    return a->port == b->port && strcmp(a->cached->address, b->cached->address) == 0 &&
           strcmp(a->certificate, b->certificate) == 0;
}

static qvt_status replace_peer(struct homes *homes, struct peer *peer)
{
    struct peer *before = peer_of(text_map_find(&homes->peers, peer->cached->silo_id));
    pthread_mutex_lock(&homes->peers_lock);
    if (before != NULL) {
        text_map_remove(&homes->peers, &before->node);
    }
    const qvt_status status = text_map_add(&homes->peers, &peer->node, peer->cached->silo_id);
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
    for (struct peer *peer = NULL; (peer = next_peer(homes, peer)) != NULL;) {
        peer->is_listed = false;
    }
}

void peers_sweep(struct homes *homes)
{
    struct peer *next;
    for (struct peer *peer = next_peer(homes, NULL); peer != NULL; peer = next) {
        next = next_peer(homes, peer);
        if (!peer->is_listed) {
            remove_peer(homes, peer);
        }
    }
}

struct peer *peers_find(const struct homes *homes, uint64_t incarnation)
{
    struct peer *peer = NULL;
    while ((peer = next_peer(homes, peer)) != NULL && peer->cached->incarnation != incarnation) {}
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
        for (const struct peer *peer = NULL; holds_slots && !has_taker && (peer = next_peer(homes, peer)) != NULL;) {
            has_taker = strcmp(peer->cached->silo_id, own->options.silo_id) != 0 && can_take(peer->cached, version);
        }
        pthread_mutex_unlock(&homes->peers_lock);
    }
    return has_taker;
}

void peers_give_back(void *data, const qvt_returned_message *message, uint64_t holder)
{
    struct homes *homes = data;
    qvt_returned_message returned = *message;
    qvt_found_silo found;
    if (homes->options.on_returned == NULL) {
        return;
    }
    pthread_mutex_lock(&homes->peers_lock);
    const struct peer *peer = peers_find(homes, holder);
    struct cached_silo *cached = peer == NULL ? NULL : cached_silo_ref(peer->cached);
    pthread_mutex_unlock(&homes->peers_lock);
    const struct type_host host = {cached,
                                   cached == NULL ? NULL : version_in(cached->versions->set, message->actor_type)};
    if (host.version != NULL) {
        found = type_host_show(&host);
        returned.holder = &found;
    }
    homes->options.on_returned(homes->options.data, &returned);
    cached_silo_unref(cached);
}
