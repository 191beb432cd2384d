/* The table of actors and their mailboxes. */
#include <stdlib.h>

#include "base/check.h"
#include "client/host/homes/state.h"
#include "rules/validate.h"

static struct actor *find_actor(const struct host_type *type, const char *actor_id)
{
    struct text_node *node = text_map_find(&type->actors, actor_id);
    return node == NULL ? NULL : LIST_ENTRY(node, struct actor, node);
}

struct actor *actor_get(struct slot *slot, const char *actor_id)
{
    struct host_type *type = slot->type;
    struct actor *actor = find_actor(type, actor_id);
    if (actor != NULL) {
        return actor;
    }
    const size_t id_size = strlen(actor_id) + 1;
    actor = calloc(1, sizeof *actor + id_size);
    if (actor == NULL || text_map_add(&type->actors, &actor->node, memcpy(actor->id, actor_id, id_size)) != QVT_OK) {
        free(actor);
        return NULL;
    }
    actor->shown = (qvt_homed_actor){type->functions->actor_type, actor->id, 0, type->host->options.data, NULL};
    actor->slot = slot;
    list_init(&actor->in_ready);
    list_init(&actor->mailbox);
    list_init(&actor->timers);
    list_push_back(&slot->actors, &actor->in_slot);
    return actor;
}

void actor_free_if_idle(struct actor *actor)
{
    if (!actor->is_running && !actor->is_busy && actor->returning == 0 && !actor_has_belongings(actor)) {
        text_map_remove(&actor->slot->type->actors, &actor->node);
        list_remove(&actor->in_slot);
        list_remove(&actor->in_ready);
        free(actor);
    }
}

void actor_outdate(struct actor *actor)
{
    actor->must_end = actor->is_running || actor->is_busy;
    actor->is_saved = false;
    actor_set_state(actor, NULL);
    while (!list_is_empty(&actor->timers)) {
        timer_remove(LIST_ENTRY(actor->timers.next, struct letter, in_timers));
    }
}

static void queue_return(struct actor *actor, struct letter *letter)
{
    struct host *host = actor_host(actor);
    letter->actor = actor;
    actor->returning++;
    list_push_back(&host->returns, &letter->node);
    pthread_cond_signal(&host->has_work);
}

/* The application does not hear of messages that only pass through this silo. */
void actor_clear(struct actor *actor)
{
    struct host *host = actor_host(actor);
    struct list *next;
    actor_outdate(actor);
    for (struct list *node = actor->mailbox.next; node != &actor->mailbox; node = next) {
        struct letter *letter = LIST_ENTRY(node, struct letter, node);
        next = node->next;
        if (letter->kind == LETTER_POSTED || !letter->has_travelled) {
            queue_return(actor, letter);
        } else {
            free(letter);
        }
    }
    list_init(&actor->mailbox);
    host->counts.waiting -= actor->waiting;
    actor->waiting = 0;
}

void actor_drop(struct actor *actor)
{
    actor_clear(actor);
    actor_settle(actor);
}

/* --- letters --- */

struct letter *letter_new(enum letter_kind kind, qvt_slice bytes)
{
    struct letter *letter = malloc(sizeof *letter + bytes.len + 1);
    if (letter == NULL) {
        return NULL;
    }
    *letter = (struct letter){.kind = kind, .due.index = DEADLINE_NONE, .len = bytes.len};
    list_init(&letter->node);
    list_init(&letter->in_timers);
    copy_with_nul(letter->bytes, bytes);
    return letter;
}

void actor_queue(struct actor *actor, struct list *position, struct letter *letter)
{
    letter->actor = actor;
    list_insert_before(position, &letter->node);
    actor->waiting++;
    actor_host(actor)->counts.waiting++;
}

struct letter *actor_take(struct actor *actor)
{
    struct letter *letter = LIST_ENTRY(actor->mailbox.next, struct letter, node);
    list_remove(&letter->node);
    if (letter->kind != LETTER_TIMER) {
        actor->waiting--;
        actor_host(actor)->counts.waiting--;
    }
    return letter;
}

/* Frees the letter. Releases the lock meanwhile. */
static void give_back(const struct slot *slot, const char *actor_id, struct letter *letter)
{
    struct host *host = slot->type->host;
    const bool is_own = slot->record.holder == host->incarnation || slot->record.holder == host->given_up;
    const uint64_t holder = is_own ? 0 : slot->record.holder;
    const qvt_returned_message message = {
        .actor_type = slot->type->functions->actor_type,
        .actor_id = actor_id,
        .bytes = qvt_slice_make(letter->bytes, letter->len),
        .context = letter->context,
        .has_travelled = letter->has_travelled,
    };
    pthread_mutex_unlock(&host->lock);
    host->driver.give_back(host->driver.data, &message, holder);
    free(letter);
    pthread_mutex_lock(&host->lock);
}

void actor_return_next(struct host *host)
{
    struct letter *letter = LIST_ENTRY(host->returns.next, struct letter, node);
    struct actor *actor = letter->actor;
    list_remove(&letter->node);
    host->is_returning = true;
    give_back(actor->slot, actor->id, letter);
    host->is_returning = false;
    actor->returning--;
    actor_free_if_idle(actor);
}

/* The letter must not overtake earlier ones that are still being returned. */
static qvt_status refuse_letter(struct slot *slot, const char *actor_id, struct letter *letter)
{
    struct actor *actor = find_actor(slot->type, actor_id);
    if (actor == NULL || actor->returning == 0) {
        give_back(slot, actor_id, letter);
    } else if (actor->returning < slot->type->host->options.max_waiting) {
        queue_return(actor, letter);
    } else {
        free(letter);
        return QVT_RESOURCE_EXHAUSTED;
    }
    return QVT_OK;
}

static qvt_status accept_letter(struct slot *slot, const char *actor_id, struct letter *letter)
{
    struct actor *actor = actor_get(slot, actor_id);
    if (actor == NULL || actor->waiting >= slot->type->host->options.max_waiting) {
        free(letter);
        return actor == NULL ? QVT_NO_MEMORY : QVT_RESOURCE_EXHAUSTED;
    }
    actor_queue(actor, &actor->mailbox, letter);
    actor_settle(actor);
    return QVT_OK;
}

/* A slot that is coming accepts messages too, because their senders may have seen the release first. */
qvt_status host_post(struct host *host, const char *actor_type, const char *actor_id, qvt_slice bytes, void *context)
{
    const qvt_slice id = qvt_slice_text(actor_id);
    struct host_type *type = host_type_find(host, actor_type);
    if (type == NULL) {
        return QVT_NOT_FOUND;
    }
    if (id.len == 0 || validate_actor_id(id, "actor_id", NULL) != QVT_OK) {
        return QVT_INVALID_ARGUMENT;
    }
    struct slot *slot = &type->slots[rollout_slot(qvt_slice_text(actor_type), id)];
    struct letter *letter = letter_new(LETTER_POSTED, bytes);
    if (letter == NULL) {
        return QVT_NO_MEMORY;
    }
    letter->context = context;
    qvt_status status;
    pthread_mutex_lock(&host->lock);
    if (slot->phase == SLOT_ELSEWHERE || host->is_closing || !host_type_may_run(type)) {
        status = refuse_letter(slot, actor_id, letter);
    } else {
        status = accept_letter(slot, actor_id, letter);
    }
    pthread_mutex_unlock(&host->lock);
    return status;
}
