/* Answers a find for a type that has more silos than one turn may look at.
 *
 * Silos that differ only in id and address form a group, and rules/placement judges one silo for each group. Groups
 * that it ranks equally are merged in the order of their silos' ids, until the limit is reached. With `explain`, all
 * other silos follow, also in the order of their ids. A long answer takes several turns.
 *
 * A pick merges the best silos at once, and lets rules/routes choose among them.
 *
 * The only failure is NO_MEMORY. */
#include "server/api/find/many_silos.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/minmax.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "rules/routes.h"
#include "server/mirror/many.h"
#include "server/mirror/mirror.h"
#include "server/api/find/response.h"

/* ---- merging sorted lists of silos ---- */

/* The silos of one group, in order of their ids. */
struct silo_list {
    const struct mirror_silo *const *at;
    const struct mirror_silo *const *end;
    size_t group_index;
};

/* A heap: the list whose first silo has the lowest id is at 0. The owner allocates room for all lists that it adds. */
struct silo_merge {
    struct silo_list *lists;
    size_t count;
};

static bool is_before(const struct silo_list *a, const struct silo_list *b)
{
    return qvt_slice_compare((*a->at)->id, (*b->at)->id) < 0;
}

static void swap_lists(struct silo_list *a, struct silo_list *b)
{
    struct silo_list held = *a;
    *a = *b;
    *b = held;
}

/* An empty list is left out. */
static void silo_merge_add(struct silo_merge *merge, struct silo_list list)
{
    if (list.at == list.end) {
        return;
    }

    size_t at = merge->count++;
    merge->lists[at] = list;
    while (at > 0 && is_before(&merge->lists[at], &merge->lists[(at - 1) / 2])) {
        swap_lists(&merge->lists[at], &merge->lists[(at - 1) / 2]);
        at = (at - 1) / 2;
    }
}

static void sink_first(struct silo_merge *merge)
{
    size_t at = 0;
    for (;;) {
        size_t least = at;
        for (size_t child = 2 * at + 1; child <= 2 * at + 2 && child < merge->count; child++) {
            if (is_before(&merge->lists[child], &merge->lists[least])) {
                least = child;
            }
        }
        if (least == at) {
            return;
        }

        swap_lists(&merge->lists[at], &merge->lists[least]);
        at = least;
    }
}

/* The silo with the lowest id, and the group that it is from. NULL: none is left. */
static const struct mirror_silo *silo_merge_next(struct silo_merge *merge, size_t *group_index)
{
    if (merge->count == 0) {
        return NULL;
    }

    struct silo_list *first = &merge->lists[0];
    const struct mirror_silo *silo = *first->at++;
    *group_index = first->group_index;

    if (first->at == first->end) {
        *first = merge->lists[--merge->count];
    }
    sink_first(merge);
    return silo;
}

/* ---- groups ---- */

/* The silos of a mirror_group, and what was decided for all of them. */
struct group {
    struct silo_list silos;
    struct mirror_version version;
    enum proto_drop_reason drop;
    uint32_t rank; /* set if the silos may be chosen; groups that placement ranks equally have the same rank */
};

struct grouped_silo {
    const struct mirror_silo *silo;
    size_t group_index;
};

/* A find among many silos. Its arrays and texts lie in `memory`. */
struct many {
    struct read_rest rest;
    struct arena memory;
    struct group *groups; /* best first; those that were dropped come last */
    size_t group_count;
    size_t kept;                                /* groups that may be chosen */
    size_t next;                                /* the next group to add to the merge */
    uint32_t left;                              /* silos that may still be chosen */
    struct silo_merge merge;                    /* the groups whose silos are being encoded */
    struct grouped_silo route[ROUTE_SILOS_MAX]; /* the silos that a pick has chosen */
    uint32_t route_count;
    uint32_t route_next; /* the next one to encode */
    bool explain;
    bool is_explaining;
    bool other_version;
    enum proto_empty_reason empty;
};

/* What placement says of the groups. */
struct judged {
    uint32_t count;
    uint32_t chosen;
    struct placement_candidate *candidates;
    struct mirror_group *groups;
    uint32_t *order;
    enum proto_drop_reason *drops;
};

/* ---- judging ---- */

static qvt_status judge_groups(struct many *many, const struct read *read, const struct placement_question *question,
                               qvt_slice actor_type, struct judged *out)
{
    struct placement_question unlimited = *question;
    size_t count = mirror_group_count(read->mirror, actor_type);
    unlimited.limit = 0;

    out->count = (uint32_t)count;
    out->candidates = arena_alloc(&many->memory, count * sizeof(*out->candidates));
    out->groups = arena_alloc(&many->memory, count * sizeof(*out->groups));
    out->order = arena_alloc(&many->memory, count * sizeof(*out->order));
    out->drops = arena_alloc(&many->memory, count * sizeof(*out->drops));
    if (out->candidates == NULL || out->groups == NULL || out->order == NULL || out->drops == NULL) {
        return QVT_NO_MEMORY;
    }

    mirror_groups(read->mirror, actor_type, out->candidates, out->groups);
    placement_answer(&unlimited, out->candidates, out->count, out->order, out->drops, &out->chosen, &many->empty);
    many->other_version = placement_is_other_version(&unlimited, out->candidates, out->order, out->chosen);
    return QVT_OK;
}

/* ---- the groups in order ---- */

static qvt_slice copy_text(struct many *many, qvt_slice text)
{
    const char *copied = arena_copy_text(&many->memory, text);
    return qvt_slice_make(copied, copied == NULL ? 0 : text.len);
}

/* The mirror may forget the version before the answer is complete. */
static qvt_status copy_version(struct many *many, const struct mirror_version *version, struct mirror_version *out)
{
    out->plain = copy_text(many, version->plain);
    out->text = out->plain;
    if (version->text.data != version->plain.data) {
        out->text = copy_text(many, version->text);
    }
    return out->plain.data == NULL || out->text.data == NULL ? QVT_NO_MEMORY : QVT_OK;
}

static qvt_status add_group(struct many *many, const struct judged *judged, uint32_t index, uint32_t most)
{
    const struct mirror_group *from = &judged->groups[index];
    struct group *group = &many->groups[many->group_count];
    uint32_t count = min_u32(from->count, most);
    const struct mirror_silo **silos = arena_alloc(&many->memory, (count + (size_t)1) * sizeof(*silos));
    if (silos == NULL) {
        return QVT_NO_MEMORY;
    }

    count = mirror_group_silos(from, count, silos);
    *group = (struct group){.silos = {silos, silos + count, many->group_count}, .drop = judged->drops[index]};
    many->group_count++;
    return copy_version(many, from->version, &group->version);
}

static qvt_status add_chosen(struct many *many, const struct judged *judged, const struct placement_question *question)
{
    uint32_t most = many->explain ? UINT32_MAX : many->left;
    for (uint32_t i = 0; i < judged->chosen; i++) {
        const struct placement_candidate *own = &judged->candidates[judged->order[i]];
        QVT_TRY(add_group(many, judged, judged->order[i], most));
        if (i > 0) {
            bool is_tie = placement_is_tie(question, &judged->candidates[judged->order[i - 1]], own);
            many->groups[i].rank = many->groups[i - 1].rank;
            if (!is_tie) {
                many->groups[i].rank++;
            }
        }
    }

    many->kept = many->group_count;
    return QVT_OK;
}

static qvt_status add_dropped_groups(struct many *many, const struct judged *judged)
{
    for (uint32_t i = 0; many->explain && i < judged->count; i++) {
        if (judged->drops[i] != DROP_REASON_UNSPECIFIED) {
            QVT_TRY(add_group(many, judged, i, UINT32_MAX));
        }
    }
    return QVT_OK;
}

static qvt_status prepare_groups(struct many *many, const struct judged *judged,
                                 const struct placement_question *question)
{
    many->groups = arena_alloc(&many->memory, judged->count * sizeof(*many->groups));
    many->merge.lists = arena_alloc(&many->memory, judged->count * sizeof(*many->merge.lists));
    if (many->groups == NULL || many->merge.lists == NULL) {
        return QVT_NO_MEMORY;
    }

    QVT_TRY(add_chosen(many, judged, question));
    return add_dropped_groups(many, judged);
}

/* ---- the answer ---- */

/* Adds the groups of the next rank to the merge, if it is empty. */
static void load_rank(struct many *many)
{
    size_t first = many->next;
    while (many->merge.count == 0 && many->next < many->kept &&
           many->groups[many->next].rank == many->groups[first].rank) {
        many->next++;
    }

    for (size_t i = first; i < many->next; i++) {
        silo_merge_add(&many->merge, many->groups[i].silos);
    }
}

static const struct mirror_silo *next_chosen(struct many *many, size_t *group_index)
{
    if (many->route_next < many->route_count) {
        *group_index = many->route[many->route_next].group_index;
        return many->route[many->route_next++].silo;
    }

    if (many->left == 0) {
        return NULL;
    }
    load_rank(many);
    many->left--;
    return silo_merge_next(&many->merge, group_index);
}

/* Chooses the route from the silos that the find offers first. Afterwards, all groups are outside the merge again. */
static qvt_status choose_route(struct many *many, const struct judged *judged,
                               const struct placement_question *question)
{
    struct grouped_silo *best = arena_alloc(&many->memory, ROUTE_CHOICE_MAX * sizeof *best);
    struct placement_candidate *candidates = arena_alloc(&many->memory, ROUTE_CHOICE_MAX * sizeof *candidates);
    uint32_t order[ROUTE_CHOICE_MAX];
    if (best == NULL || candidates == NULL) {
        return QVT_NO_MEMORY;
    }

    uint32_t count = 0;
    for (struct grouped_silo next; (next.silo = next_chosen(many, &next.group_index)) != NULL; count++) {
        best[count] = next;
        candidates[count] = judged->candidates[judged->order[next.group_index]];
        candidates[count].silo_id = next.silo->id;
        order[count] = count;
    }

    many->route_count = routes_order(question, candidates, order, count);
    for (uint32_t i = 0; i < many->route_count; i++) {
        many->route[i] = best[order[i]];
    }

    many->left = 0;
    many->next = 0;
    many->merge.count = 0;
    return QVT_OK;
}

static bool is_in_route(const struct many *many, const struct mirror_silo *silo)
{
    for (uint32_t i = 0; i < many->route_count; i++) {
        if (many->route[i].silo == silo) {
            return true;
        }
    }
    return false;
}

/* Adds all silos that were not chosen to the merge. They come in order of their ids, so that every replica gives the
 * same answer. Those that the limit cut off are still in the merge. */
static void begin_to_explain(struct many *many)
{
    for (size_t i = 0; i < many->kept; i++) {
        many->groups[i].drop = DROP_REASON_LIMIT;
    }
    for (size_t i = many->next; many->explain && i < many->group_count; i++) {
        silo_merge_add(&many->merge, many->groups[i].silos);
    }
    many->is_explaining = true;
}

/* Encodes the next silo. False: none was left, and the answer is complete. */
static bool encode_silo(struct many *many, struct encoder *encoder)
{
    size_t group_index = 0;
    if (!many->is_explaining) {
        const struct mirror_silo *chosen = next_chosen(many, &group_index);
        if (chosen != NULL) {
            find_encode_chosen(encoder, chosen, &many->groups[group_index].version);
            return true;
        }
        encode_uint(encoder, FIND_COMPATIBLE_SILOS_RESPONSE_FIELD_EMPTY_REASON, many->empty);
        begin_to_explain(many);
    }

    if (many->explain) {
        const struct mirror_silo *dropped = silo_merge_next(&many->merge, &group_index);
        if (dropped != NULL) {
            const struct group *group = &many->groups[group_index];
            if (!is_in_route(many, dropped)) {
                find_encode_dropped(encoder, dropped, &group->version, group->drop);
            }
            return true;
        }
    }

    encode_uint(encoder, FIND_COMPATIBLE_SILOS_RESPONSE_FIELD_OTHER_VERSION, many->other_version);
    return false;
}

static qvt_status encode_next_silos(struct read_rest *rest, struct read *read, bool *is_done, qvt_error *error)
{
    struct many *many = (struct many *)rest;
    (void)error;
    for (uint32_t i = 0; i < read->api->silos_a_turn && !*is_done; i++) {
        *is_done = !encode_silo(many, &read->encoder);
    }
    return QVT_OK;
}

static void free_large_find(struct read_rest *rest)
{
    struct many *many = (struct many *)rest;
    arena_deinit(&many->memory);
    free(many);
}

static qvt_status prepare(struct many *many, const struct read *read,
                          const Quark__Version__V1__FindCompatibleSilosRequest *request,
                          const struct placement_question *question)
{
    struct judged judged;
    QVT_TRY(judge_groups(many, read, question, qvt_slice_text(request->actor_type), &judged));

    if (request->pick) {
        many->left = ROUTE_CHOICE_MAX;
        QVT_TRY(prepare_groups(many, &judged, question));
        return choose_route(many, &judged, question);
    }
    many->left = question->limit == 0 ? UINT32_MAX : question->limit;
    return prepare_groups(many, &judged, question);
}

qvt_status find_many(struct read *read, const Quark__Version__V1__FindCompatibleSilosRequest *request,
                     const struct placement_question *question, qvt_error *error)
{
    struct many *many = calloc(1, sizeof(*many));
    if (many == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory for the answer");
    }
    many->rest = (struct read_rest){encode_next_silos, free_large_find};
    many->explain = request->explain;
    arena_init(&many->memory, SIZE_MAX);

    if (prepare(many, read, request, question) != QVT_OK) {
        free_large_find(&many->rest);
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory for the answer");
    }
    return read_in_turns(read, &many->rest, error);
}
