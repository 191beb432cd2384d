#include "server/upgrade/questions.h"

#include <stdlib.h>

enum { PARTS_MAX = 50 };

static int compare_callers(const void *a, const void *b)
{
    const struct question_caller *left = a;
    const struct question_caller *right = b;
    int order = (left->finds < right->finds) - (left->finds > right->finds);
    return order != 0 ? order : qvt_slice_compare(left->name, right->name);
}

static int compare_names(const void *a, const void *b)
{
    return qvt_slice_compare(((const struct question_caller *)a)->name, ((const struct question_caller *)b)->name);
}

size_t question_callers_merge(struct question_caller *callers, size_t count)
{
    size_t kept = 0;
    if (count > 0) {
        qsort(callers, count, sizeof(*callers), compare_names);
    }
    for (size_t i = 0; i < count; i++) {
        if (kept > 0 && qvt_slice_equal(callers[kept - 1].name, callers[i].name)) {
            callers[kept - 1].finds += callers[i].finds;
        } else {
            callers[kept++] = callers[i];
        }
    }
    return kept;
}

static void swap(struct question_caller *a, struct question_caller *b)
{
    struct question_caller held = *a;
    *a = *b;
    *b = held;
}

/* One step of quickselect, with the middle caller as the pivot. Returns the pivot's new index. */
static size_t part(struct question_caller *callers, size_t count)
{
    size_t before = 0;
    swap(&callers[count / 2], &callers[count - 1]);
    for (size_t i = 0; i + 1 < count; i++) {
        if (compare_callers(&callers[i], &callers[count - 1]) < 0) {
            swap(&callers[i], &callers[before++]);
        }
    }
    swap(&callers[before], &callers[count - 1]);
    return before;
}

/* There may be thousands of callers, and few are shown. Only those are sorted. */
size_t question_callers_rank(struct question_caller *callers, size_t count)
{
    size_t shown = count < QUESTION_CALLERS_SHOWN ? count : QUESTION_CALLERS_SHOWN;
    size_t first = 0;
    size_t end = count;
    /* The steps are limited, because callers can choose names that make each step remove only a few. */
    for (unsigned steps = 0; steps < PARTS_MAX && first < shown && shown < end; steps++) {
        size_t middle = first + part(callers + first, end - first);
        if (middle < shown) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    size_t sorted = first < shown && shown < end ? count : shown;
    if (sorted > 0) {
        qsort(callers, sorted, sizeof(*callers), compare_callers);
    }
    return shown;
}

static int compare_questions(const struct demand_question *a, const struct demand_question *b)
{
    int order = qvt_slice_compare(a->actor_type, b->actor_type);
    order = order != 0 ? order : qvt_slice_compare(a->version, b->version);
    order = order != 0 ? order : qvt_slice_compare(a->range, b->range);
    order = order != 0 ? order : (int)a->mode - (int)b->mode;
    order = order != 0 ? order : (int)a->has_fingerprint - (int)b->has_fingerprint;
    order = order != 0 ? order : (a->fingerprint > b->fingerprint) - (a->fingerprint < b->fingerprint);
    order = order != 0 ? order : (int)a->has_no_older - (int)b->has_no_older;
    return order != 0 ? order : (int)a->no_older - (int)b->no_older;
}

static int compare_asked(const void *a, const void *b)
{
    const struct demand_asked *const *left = a;
    const struct demand_asked *const *right = b;
    return compare_questions(&(*left)->question, &(*right)->question);
}

qvt_status questions_read(struct questions *out, const struct demand *demand)
{
    const struct demand_asked *asked = NULL;
    size_t cursor = 0;
    *out = (struct questions){malloc((demand->questions.count + 1) * sizeof(*out->list)), 0};
    if (out->list == NULL) {
        return QVT_NO_MEMORY;
    }
    while ((asked = demand_next(demand, &cursor)) != NULL) {
        out->list[out->count++] = asked;
    }
    qsort(out->list, out->count, sizeof(*out->list), compare_asked);
    return QVT_OK;
}

void questions_deinit(struct questions *questions)
{
    free(questions->list);
    *questions = (struct questions){NULL, 0};
}

/* The index of the first question about the type, or where it would be. */
static size_t search(const struct questions *questions, qvt_slice actor_type)
{
    size_t low = 0;
    size_t high = questions->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (qvt_slice_compare(questions->list[middle]->question.actor_type, actor_type) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct questions questions_about(const struct questions *questions, qvt_slice actor_type)
{
    size_t first = search(questions, actor_type);
    size_t end = first;
    while (end < questions->count && qvt_slice_equal(questions->list[end]->question.actor_type, actor_type)) {
        end++;
    }
    return (struct questions){questions->list + first, end - first};
}
