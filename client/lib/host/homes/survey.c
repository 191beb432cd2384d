/* What only the host knows of calls: which actors were called, and which calls hang. */
#include "client/lib/host/homes/state.h"

static void count_hanging_actors(struct host *host, struct call_counts *counts)
{
    const int64_t now_us = host_now_us(host);
    for (struct list *node = host->busy.next; node != &host->busy; node = node->next) {
        struct actor *actor = LIST_ENTRY(node, struct actor, in_ready);
        const bool hangs = (uint64_t)(now_us - actor->began_us) / 1000 >= call_counts_hang_ms(counts);
        if (hangs && !atomic_exchange_explicit(&actor->is_counted, true, memory_order_relaxed)) {
            call_counts_add(counts, actor->shown.actor_type, CALL_LATENCY_UNKNOWN, true);
        }
    }
}

void host_survey(struct host *host, struct call_counts *counts)
{
    for (struct host_type *type = host->types; type < host->types + host->options.type_count; type++) {
        struct call_type *counted = call_counts_type(counts, type->functions->actor_type);
        if (counted != NULL) {
            census_move(&counted->sketch, &type->called);
        }
    }

    pthread_mutex_lock(&host->lock);
    count_hanging_actors(host, counts);
    pthread_mutex_unlock(&host->lock);
}
