#include "server/upgrade/stop_check.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "server/upgrade/stop_shares.h"

/* A judgement under way. */
struct judge {
    const struct stop_plan *plan;
    struct stop_check *out;
    struct type_silos silos;      /* that have the actor type being judged */
    struct placement_rules rules; /* in force for this type now */
    struct placement_rules then;  /* and after the stop */
    size_t first;                 /* the rows of this type begin there */
};

/* ---- rules after the stop ---- */

/* The policy that would be set for exactly this type; NULL: none. */
static const struct placement_rules *policy_then(const struct stop_plan *plan, qvt_slice actor_type)
{
    for (size_t i = plan->policy_count; i-- > 0;) {
        if (qvt_slice_equal(plan->policies[i].actor_type, actor_type)) {
            return &plan->policies[i].rules;
        }
    }
    const struct registry_policy *policy = registry_policy(plan->registry, actor_type);
    return policy == NULL ? NULL : &policy->rules;
}

static void read_rules(struct judge *judge, qvt_slice actor_type)
{
    const struct stop_plan *plan = judge->plan;
    (void)registry_policy_for(plan->registry, actor_type, &judge->rules);
    judge->then = judge->rules;
    if (plan->policy_count > 0) {
        judge->then = placement_rules_in_force(policy_then(plan, actor_type), policy_then(plan, qvt_slice_text("")));
    }
}

/* ---- one question ---- */

/* Silos that are dead or stop need nobody any more. */
static bool counts(const struct judge *judge, const struct question_caller *caller)
{
    const struct registry_silo *silo =
        caller->name.len == 0 ? NULL : registry_silo(judge->plan->registry, caller->name);
    return silo == NULL || (silo->status != PLACEMENT_DEAD && !type_silos_stops(&judge->silos, silo));
}

static qvt_status add_caller(struct stop_check *out, struct question_caller caller)
{
    struct question_caller *callers = array_grow(out->callers, out->caller_count, sizeof(*callers));
    if (callers == NULL) {
        return QVT_NO_MEMORY;
    }
    out->callers = callers;
    callers[out->caller_count++] = caller;
    return QVT_OK;
}

/* Keeps those who count; returns how many. */
static size_t keep_counting(const struct judge *judge, struct question_caller *callers, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (counts(judge, &callers[i])) {
            callers[kept++] = callers[i];
        }
    }
    return kept;
}

/* Puts those first who are shown; returns how many. Most callers count, so it is enough to look at the first ones. */
static size_t rank_counting(const struct judge *judge, struct question_caller *callers, size_t count)
{
    size_t shown = question_callers_rank(callers, count);
    size_t kept = keep_counting(judge, callers, shown);
    if (kept == shown || shown == count) {
        return kept;
    }
    size_t others = keep_counting(judge, callers + shown, count - shown);
    memmove(callers + kept, callers + shown, others * sizeof(*callers));
    return question_callers_rank(callers, kept + others);
}

/* Adds the callers who count to the row, which has none. */
static qvt_status add_callers(struct judge *judge, const struct demand_asked *asked, struct stop_row *row)
{
    struct stop_check *out = judge->out;
    row->first_caller = out->caller_count;
    for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
        uint64_t finds = demand_finds(caller, judge->plan->wall_us);
        if (finds > 0) {
            QVT_TRY(add_caller(out, (struct question_caller){caller->name, finds}));
        }
    }
    row->caller_count = rank_counting(judge, out->callers + row->first_caller, out->caller_count - row->first_caller);
    out->caller_count = row->first_caller + row->caller_count;
    return QVT_OK;
}

/* The row that people cannot tell from this one, because the questions differ only in what a row does not show. */
static struct stop_row *find_same(const struct judge *judge, const struct stop_row *row)
{
    for (size_t i = judge->first; i < judge->out->row_count; i++) {
        struct stop_row *other = &judge->out->rows[i];
        if (other->mode == row->mode && other->silos_before == row->silos_before &&
            other->silos_left == row->silos_left && qvt_slice_equal(other->version, row->version) &&
            qvt_slice_equal(other->range, row->range)) {
            return other;
        }
    }
    return NULL;
}

/* Gives the callers of `row`, which are the last ones, to `into`. Its own ones move behind them. */
static qvt_status join_rows(struct stop_check *out, struct stop_row *into, const struct stop_row *row)
{
    for (size_t i = 0; i < into->caller_count; i++) {
        QVT_TRY(add_caller(out, out->callers[into->first_caller + i]));
    }
    struct question_caller *callers = out->callers + row->first_caller;
    into->first_caller = row->first_caller;
    into->caller_count = question_callers_merge(callers, row->caller_count + into->caller_count);
    into->caller_count = question_callers_rank(callers, into->caller_count);
    return QVT_OK;
}

static qvt_status add_row(struct judge *judge, const struct stop_row *row)
{
    struct stop_check *out = judge->out;
    struct stop_row *rows = array_grow(out->rows, out->row_count, sizeof(*rows));
    if (rows == NULL) {
        return QVT_NO_MEMORY;
    }
    out->rows = rows;
    rows[out->row_count++] = *row;
    out->result = row->result > out->result ? row->result : out->result;
    return QVT_OK;
}

/* Judges the question, without its callers. */
static struct stop_row judge_question(struct judge *judge, const struct demand_question *question)
{
    struct stop_row row = {
        .result = STOP_SAFE,
        .actor_type = question->actor_type,
        .version = question->version,
        .range = question->range,
    };
    struct type_served left = type_silos_left(&judge->silos, question, &judge->then);
    if (left.ready >= judge->then.min_ready && left.all > 0) {
        return row;
    }
    struct type_served before = type_silos_before(&judge->silos, question, &judge->rules);
    row.mode = before.mode;
    row.silos_before = before.all;
    row.silos_left = left.all;
    if (type_served_loses_last(before, left)) {
        row.result = STOP_BLOCKED;
        row.silos_left = 0;
    } else if (left.all < before.all) {
        row.result = STOP_DEGRADED;
    }
    return row;
}

static qvt_status judge_asked(struct judge *judge, const struct demand_asked *asked)
{
    struct stop_row row = judge_question(judge, &asked->question);
    if (row.result == STOP_SAFE) {
        return QVT_OK;
    }
    QVT_TRY(add_callers(judge, asked, &row));
    if (row.caller_count == 0) {
        return QVT_OK;
    }
    struct stop_row *same = find_same(judge, &row);
    return same != NULL ? join_rows(judge->out, same, &row) : add_row(judge, &row);
}

/* A question that nobody was seen to ask. It never blocks. */
static qvt_status judge_assumed(struct judge *judge, const struct demand_question *question)
{
    struct stop_row row = judge_question(judge, question);
    if (row.result == STOP_SAFE) {
        return QVT_OK;
    }
    row.result = STOP_DEGRADED;
    row.assumed = true;
    return add_row(judge, &row);
}

/* ---- one actor type ---- */

static bool has_row_for(const struct judge *judge, qvt_slice version)
{
    for (size_t i = judge->first; i < judge->out->row_count; i++) {
        if (qvt_slice_equal(judge->out->rows[i].version, version)) {
            return true;
        }
    }
    return false;
}

/* While demand is not known, every version that a silo hosts counts as asked for. */
static qvt_status assume_versions(struct judge *judge, qvt_slice actor_type)
{
    const struct type_silos *silos = &judge->silos;
    for (uint32_t i = 0; i < silos->stopping + silos->staying; i++) {
        qvt_slice version = silos->groups[i].version;
        const struct demand_question question = {.actor_type = actor_type, .version = version};
        if (silos->candidates[i].status != PLACEMENT_DEAD && !has_row_for(judge, version)) {
            QVT_TRY(judge_assumed(judge, &question));
        }
    }
    return QVT_OK;
}

/* If nobody called the type, it matters only whether a silo is left. */
static qvt_status assume_type(struct judge *judge, qvt_slice actor_type)
{
    const struct demand_question question = {.actor_type = actor_type};
    return type_silos_left(&judge->silos, &question, &judge->then).all > 0 ? QVT_OK : judge_assumed(judge, &question);
}

static qvt_status add_rolled_back(struct stop_check *out, qvt_slice actor_type)
{
    qvt_slice *types = array_grow(out->rolled_back, out->rolled_back_count, sizeof(*types));
    if (types == NULL) {
        return QVT_NO_MEMORY;
    }
    out->rolled_back = types;
    types[out->rolled_back_count++] = actor_type;
    return QVT_OK;
}

static bool is_type_blocked(const struct judge *judge)
{
    for (size_t i = judge->first; i < judge->out->row_count; i++) {
        if (judge->out->rows[i].result == STOP_BLOCKED) {
            return true;
        }
    }
    return false;
}

/* If callers keep no silo, their rows say already that actors go nowhere. */
static qvt_status judge_shares(struct judge *judge, qvt_slice actor_type)
{
    const struct stop_shares shares = stop_shares_judge(&judge->silos, actor_type, &judge->then);
    bool is_said = shares.current.cause == STOP_CAUSE_NOWHERE && is_type_blocked(judge);
    if (shares.current.result != STOP_SAFE && !is_said) {
        QVT_TRY(add_row(judge, &shares.current));
    }
    if (shares.target.result != STOP_SAFE) {
        QVT_TRY(add_row(judge, &shares.target));
    }
    return shares.undoes_rollback ? add_rolled_back(judge->out, actor_type) : QVT_OK;
}

static bool has_callers(const struct judge *judge, const struct demand_asked *asked)
{
    for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
        const struct question_caller counted = {caller->name, demand_finds(caller, judge->plan->wall_us)};
        if (counted.finds > 0 && counts(judge, &counted)) {
            return true;
        }
    }
    return false;
}

/* How many staying groups served the last question with the version of this group, or with another one. The registry keeps
 * each version with its fingerprint and schema once, so equal ones are at one address. */
static uint32_t count_stand_ins(const struct type_silos *silos, uint32_t group, bool of_same_version)
{
    uint32_t count = 0;
    for (uint32_t i = silos->stopping; i < silos->stopping + silos->staying; i++) {
        bool is_same = silos->candidates[i].version == silos->candidates[group].version;
        count += type_silos_serves(silos, i) && is_same == of_same_version ? 1 : 0;
    }
    return count;
}

/* Whether some group that stops served the last question, and has no such stand-in. */
static bool lacks_stand_in(const struct type_silos *silos, bool of_same_version)
{
    for (uint32_t i = 0; i < silos->stopping; i++) {
        if (type_silos_serves(silos, i) && count_stand_ins(silos, i, of_same_version) == 0) {
            return true;
        }
    }
    return false;
}

static void look_for_need(struct judge *judge, qvt_slice actor_type, struct questions asked)
{
    struct stop_check *out = judge->out;
    for (size_t i = 0; !out->is_needed && i < asked.count; i++) {
        (void)type_silos_before(&judge->silos, &asked.list[i]->question, &judge->rules);
        out->is_needed = lacks_stand_in(&judge->silos, false) && has_callers(judge, asked.list[i]);
    }
    for (uint32_t i = 0; !out->is_last_of_version && i < judge->silos.stopping; i++) {
        const struct demand_question exactly = {
            .actor_type = actor_type, .version = judge->silos.groups[i].version, .mode = PLACEMENT_STRICT};
        (void)type_silos_before(&judge->silos, &exactly, &judge->rules);
        out->is_last_of_version = lacks_stand_in(&judge->silos, true);
    }
}

static qvt_status judge_type(struct judge *judge, qvt_slice actor_type, struct questions asked)
{
    judge->first = judge->out->row_count;
    read_rules(judge, actor_type);
    QVT_TRY(type_silos_read(&judge->silos, actor_type));
    for (size_t i = 0; i < asked.count; i++) {
        QVT_TRY(judge_asked(judge, asked.list[i]));
    }
    QVT_TRY(judge_shares(judge, actor_type));
    if (judge->plan->looks_for_need) {
        look_for_need(judge, actor_type, asked);
    }
    if (!demand_is_known(judge->plan->demand, judge->plan->wall_us)) {
        return assume_versions(judge, actor_type);
    }
    return judge->out->row_count > judge->first ? QVT_OK : assume_type(judge, actor_type);
}

/* ---- all of them ---- */

/* Whether the plan changes anything for the type. Else nobody can lose a silo. */
static bool concerns(const struct judge *judge, qvt_slice actor_type)
{
    const struct stop_plan *plan = judge->plan;
    bool concerns = plan->added_count + plan->policy_count + plan->share_count > 0;
    for (size_t i = 0; !concerns && i < judge->silos.gone_count; i++) {
        concerns = registry_silo_semver(plan->registry, judge->silos.gone[i], actor_type) != NULL;
    }
    return concerns;
}

/* Types that no silo has are left out: who asks for one of them has no silo that could stop. */
static qvt_status judge_types(struct judge *judge, const struct questions *questions)
{
    qvt_slice actor_type;
    size_t cursor = 0;
    while (registry_next_type(judge->plan->registry, &cursor, &actor_type)) {
        if (concerns(judge, actor_type)) {
            QVT_TRY(judge_type(judge, actor_type, questions_about(questions, actor_type)));
        }
    }
    return QVT_OK;
}

static int compare_rows(const void *a, const void *b)
{
    const struct stop_row *left = a;
    const struct stop_row *right = b;
    if (left->result != right->result) {
        return left->result > right->result ? -1 : 1;
    }
    if (left->assumed != right->assumed) {
        return left->assumed ? 1 : -1;
    }
    int order = qvt_slice_compare(left->actor_type, right->actor_type);
    order = order != 0 ? order : (int)left->cause - (int)right->cause;
    order = order != 0 ? order : qvt_slice_compare(left->version, right->version);
    order = order != 0 ? order : qvt_slice_compare(left->range, right->range);
    return order != 0 ? order : (int)left->mode - (int)right->mode;
}

qvt_status stop_check(struct stop_check *out, const struct stop_plan *plan)
{
    struct judge judge = {.plan = plan, .out = out};
    struct questions questions = {NULL, 0};
    *out = (struct stop_check){.result = STOP_SAFE, .counted_since_us = demand_since_us(plan->demand)};
    qvt_status status = type_silos_init(&judge.silos, plan);
    status = status == QVT_OK ? questions_read(&questions, plan->demand) : status;
    status = status == QVT_OK ? judge_types(&judge, &questions) : status;
    questions_deinit(&questions);
    type_silos_deinit(&judge.silos);
    if (status != QVT_OK) {
        stop_check_deinit(out);
        return status;
    }
    if (out->row_count > 0) {
        qsort(out->rows, out->row_count, sizeof(*out->rows), compare_rows);
    }
    return QVT_OK;
}

void stop_check_deinit(struct stop_check *check)
{
    free(check->rows);
    free(check->callers);
    free(check->rolled_back);
    *check = (struct stop_check){.result = STOP_UNSPECIFIED};
}
