/* Prints rollouts: their rows, the status of one, and its timeline.
 *
 * A rollout of a few named types has a row for each type, and scripts read these rows. A whole build, or a rollout of
 * many types, is summed up in one row with the same columns and the column TYPES. `--output wide` shows every type. A
 * rollout of a service always has one row, with the names of the service and its builds. If a rollout was undone, the
 * last column is NOTE, which says so. On a terminal and with `--output wide`, a list also says how long ago each
 * rollout started and changed. */
#include "qvtctl/rollout/show.h"

#include <inttypes.h>
#include <string.h>

#include "base/minmax.h"
#include "base/utf8.h"
#include "qvtctl/cli/output/json.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/cli/output/unanswered.h"
#include "qvtctl/cli/own_advice.h"
#include "qvtctl/cli/rpcs.h"
#include "qvtctl/rollout/endpoints.h"
#include "quark/version/v1/change.fields.h"
#include "quark/version/v1/upgrade.fields.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "rules/guard/finding.h"
#include "rules/guard/hang_advice.h"

/* A summary names at most so many types or warnings. */
enum { FEW = 5 };

static bool is_whole_build(const rollout_message *rollout)
{
    return rollout->whole_build || rollout->automatic || rollout_has_service(rollout);
}

static bool is_summed_up(const rollout_message *rollout)
{
    return table_columns() != TABLE_WIDE && rollout->n_actor_types > (is_whole_build(rollout) ? 1 : FEW);
}

void build_add_standing(struct text_table *table, Quark__Version__V1__Standing standing)
{
    char room[12];
    enum style style = STYLE_PLAIN;
    if ((int)standing == STANDING_PROVEN) {
        style = STYLE_GOOD;
    } else if ((int)standing == STANDING_REJECTED) {
        style = STYLE_BAD;
    }
    table_add_styled(table, style, "%s", show_enum(&quark__version__v1__standing__descriptor, (int)standing, room));
}

/* Returns the rollout's type with this name, or else its first type. NULL: the rollout's build has no types. */
static const rollout_type_message *find_type(const rollout_message *rollout, const char *actor_type)
{
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        if (strcmp(rollout->actor_types[i]->actor_type, actor_type) == 0) {
            return rollout->actor_types[i];
        }
    }
    return rollout->n_actor_types > 0 ? rollout->actor_types[0] : NULL;
}

/* NULL: the rollout has no state for the step that runs. */
static const step_state_message *step_state_of(const rollout_message *rollout)
{
    return rollout->step_state != NULL && rollout->step_state->step == rollout->step ? rollout->step_state : NULL;
}

void rollout_add_targets(struct text_table *table, const rollout_message *rollout)
{
    enum { NAMED = 3 };
    char text[NAMED * 2 * (sizeof(struct utf8_short) + 2)] = "";
    size_t len = 0;
    if (rollout_has_service(rollout)) {
        table_add_format(table, "%s %s", rollout->service, build_name(rollout->target_build));
        return;
    }

    for (size_t i = 0; i < rollout->n_actor_types && i < NAMED; i++) {
        const rollout_type_message *type = rollout->actor_types[i];
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s %s", i > 0 ? ", " : "",
                                UTF8_SHORT_TEXT(type->actor_type), UTF8_SHORT_TEXT(rollout_target(rollout, type)));
    }

    const size_t count = rollout->n_actor_types + rollout->actor_types_left_out;
    if (count > NAMED) {
        table_add_format(table, "%s and %zu more", text, count - NAMED);
    } else {
        table_add_text(table, text);
    }
}

/* ---- rows ---- */

static void add_state(struct text_table *table, const rollout_message *rollout)
{
    char room[12];
    enum style style = STYLE_PLAIN;
    if ((int)rollout->state == ROLLOUT_STATE_COMPLETED) {
        style = STYLE_GOOD;
    } else if ((int)rollout->state == ROLLOUT_STATE_FROZEN) {
        style = STYLE_BAD;
    } else if ((int)rollout->state == ROLLOUT_STATE_PAUSED) {
        style = STYLE_WARNING;
    }

    table_add_styled(table, style, "%s",
                     show_enum(&quark__version__v1__rollout_state__descriptor, (int)rollout->state, room));
}

static void add_share(struct text_table *table, unsigned share)
{
    table_add_format(table, share % 100 == 0 ? "%u%%" : "%u.%02u%%", share / 100, share % 100);
}

/* Adds two cells: the step and the share. `steps` has the steps, which the rollouts of a timeline lack. A rollout that
 * has failed, or whose freeze gives the target no share, gives it only the share `kept`. */
static void add_step(struct text_table *table, const rollout_message *rollout, const rollout_message *steps,
                     unsigned kept)
{
    if (rollout->step >= steps->n_steps) {
        table_add_text(table, "");
        table_add_text(table, "");
        return;
    }

    bool has_none = rollout_has_failed(rollout) || finding_withholds_share(rollout) ||
                    ((int)rollout->state == ROLLOUT_STATE_FROZEN && rollout->decision == NULL);
    unsigned planned = steps->steps[rollout->step]->basis_points;
    unsigned grown = step_state_of(rollout) == NULL ? 0 : rollout->step_state->basis_points;
    unsigned control = step_state_of(rollout) == NULL ? 0 : rollout->step_state->control_basis_points;

    table_add_format(table, "%u/%zu", (unsigned)rollout->step + 1, steps->n_steps);
    add_share(table, has_none ? kept : max_u32(grown, planned) - control);
}

/* What only some rows have. */
struct extras {
    bool has_types;
    bool has_times;
    bool has_note;
    const unsigned *kept; /* for each rollout, as for add_step */
};

static void add_row(struct text_table *table, struct extras extras, const rollout_message *rollout,
                    const rollout_type_message *type)
{
    table_add_format(table, "%" PRIu64, rollout->number);
    table_add_text(table, rollout_names(rollout, type).owner);
    table_add_text(table, rollout_names(rollout, type).from);
    table_add_text(table, rollout_names(rollout, type).target);
    add_state(table, rollout);
    add_step(table, rollout, rollout, *extras.kept);

    if (extras.has_types) {
        table_add_format(table, "%zu", rollout->n_actor_types);
    }
    if (extras.has_times) {
        table_add_age(table, rollout->started_at);
        table_add_age(table, rollout->changed_at);
    }
    if (extras.has_note) {
        table_add_text(table, rollout->undone ? "undone" : "");
    }
}

static enum exit_code show_rows(rollout_message *const *rollouts, size_t count, const char *actor_type, bool may_sum_up,
                                struct extras extras)
{
    for (size_t i = 0; i < count; i++) {
        extras.has_types = extras.has_types || (may_sum_up && is_summed_up(rollouts[i]));
        extras.has_note = extras.has_note || rollouts[i]->undone;
    }

    const char *header[TABLE_COLUMNS_MAX] = {"NUMBER", "TYPE", "FROM", "TO", "STATE", "STEP", "SHARE"};
    struct text_table table = TABLE_INIT(7);
    if (extras.has_types) {
        header[table.columns++] = "TYPES";
    }
    if (extras.has_times) {
        header[table.columns++] = "STARTED";
        header[table.columns++] = "CHANGED";
    }
    if (extras.has_note) {
        header[table.columns++] = "NOTE";
    }
    table.name_column = 1;
    table_add_header(&table, header);

    for (size_t i = 0; i < count; i++, extras.kept++) {
        if (rollout_has_service(rollouts[i]) || (may_sum_up && is_summed_up(rollouts[i]))) {
            add_row(&table, extras, rollouts[i], find_type(rollouts[i], actor_type));
            continue;
        }
        for (size_t j = 0; j < rollouts[i]->n_actor_types; j++) {
            add_row(&table, extras, rollouts[i], rollouts[i]->actor_types[j]);
        }
    }
    return table_show(&table);
}

enum exit_code rollout_show_list(rollout_message *const *rollouts, const unsigned *kept, size_t count)
{
    return show_rows(rollouts, count, "", table_columns() == TABLE_TERMINAL && !table_has_names_only(),
                     (struct extras){.has_times = table_columns() != TABLE_PLAIN, .kept = kept});
}

unsigned rollout_kept_share(const rollout_message *rollout, build_load_message *const *loads, size_t count)
{
    unsigned kept = 0;
    for (size_t i = 0; i < count; i++) {
        const bool takes_overflow = (int)loads[i]->standing == STANDING_REJECTED || finding_withholds_share(rollout);
        if (loads[i]->target && takes_overflow) {
            kept = max_u32(kept, loads[i]->basis_points);
        }
    }
    return kept;
}

static enum exit_code show_written_rollout(rollout_message *rollout, const char *actor_type, unsigned kept)
{
    return show_rows(&rollout, 1, actor_type, is_whole_build(rollout) || table_columns() == TABLE_TERMINAL,
                     (struct extras){.kept = &kept});
}

enum exit_code rollout_show_written(rollout_message *rollout, const char *actor_type)
{
    return show_written_rollout(rollout, actor_type, 0);
}

enum exit_code rollout_show_controlled(const control_rollout_response *answer, const char *actor_type)
{
    struct text_table unseen = TABLE_INIT(2);
    if (answer->rollout == NULL) {
        return EXIT_DONE;
    }
    rollout_add_unseen(&unseen, answer->rollout);
    table_print(&unseen, stderr);
    return show_written_rollout(answer->rollout, actor_type,
                                rollout_kept_share(answer->rollout, answer->loads, answer->n_loads));
}

/* The versions of several types have the column TYPE at the end. */
static enum exit_code show_loads(build_load_message *const *loads, size_t count)
{
    static const char *const header[] = {"BUILD", "STANDING", "SILOS", "SHARE", "LOAD", "TYPE"};
    const bool has_types = count > 0 && strcmp(loads[0]->actor_type, loads[count - 1]->actor_type) != 0;
    struct text_table table = TABLE_INIT(5u + has_types);
    table_add_header(&table, header);

    for (size_t i = 0; i < count; i++) {
        table_add_text(&table, loads[i]->name);
        build_add_standing(&table, loads[i]->standing);
        table_add_format(&table, "%u", (unsigned)loads[i]->silos);
        add_share(&table, loads[i]->basis_points);
        table_add_format(&table, "%.1fx", loads[i]->load);
        if (has_types) {
            table_add_text(&table, loads[i]->actor_type);
        }
    }
    return table_show(&table);
}

enum exit_code rollout_show_preview(const control_rollout_response *answer)
{
    struct text_table line = TABLE_INIT(1);
    const enum exit_code code = show_loads(answer->loads, answer->n_loads);
    if (code != EXIT_DONE || answer->effect[0] == '\0') {
        return code;
    }
    table_add_text(&line, answer->effect);
    return table_show(&line);
}

/* ---- calls ---- */

static const char *show_verdict(const comparison_message *comparison, char *room)
{
    return show_enum(&quark__version__v1__verdict__descriptor, (int)comparison->verdict, room);
}

static void add_calls_of_side(struct text_table *table, const rollout_message *rollout, const char *name,
                              const char *version, const compared_calls_message *side, const char *failed_words,
                              uint64_t slow_above_ms)
{
    char slow[80] = "";
    if (side == NULL) {
        return;
    }
    if (slow_above_ms != 0) {
        (void)utf8_format(slow, sizeof slow, ", %" PRIu64 " took more than %" PRIu64 " ms", side->slow, slow_above_ms);
    }
    table_add_format(table, "%s %s", name, version);
    table_add_format(table, "%" PRIu64 " %s, %" PRIu64 " %s%s", side->calls, finding_words(rollout).calls, side->failed,
                     failed_words, slow);
}

static void add_comparison(struct text_table *table, const rollout_message *rollout,
                           const comparison_message *comparison)
{
    const struct rollout_names names = rollout_names(rollout, find_type(rollout, comparison->actor_type));
    char room[12];
    table_add_text(table, comparison->actor_type);
    if ((int)comparison->verdict != VERDICT_UNSPECIFIED) {
        table_add_text(table, show_verdict(comparison, room));
    } else {
        table_add_format(table, "not compared: each version needs 200 %s in this step", finding_words(rollout).calls);
    }

    if (!finding_counts_votes(comparison)) {
        add_calls_of_side(table, rollout, "  new", names.target, comparison->target, finding_failed_words(comparison),
                          comparison->slow_above_ms);
        add_calls_of_side(table, rollout, "  old", names.from, comparison->current, finding_failed_words(comparison),
                          comparison->slow_above_ms);
    }
}

static void sum_calls(compared_calls_message *sum, const compared_calls_message *side)
{
    if (side != NULL) {
        sum->calls += side->calls;
        sum->failed += side->failed;
    }
}

/* Adds the calls of all types together, and the first types that something speaks against. */
static void add_comparisons_in_short(struct text_table *table, const get_rollout_response *answer)
{
    const rollout_progress_message *progress = answer->progress;
    compared_calls_message target = QUARK__VERSION__V1__COMPARED_CALLS__INIT, current = target;
    size_t good = 0, bad = 0;
    for (size_t i = 0; i < progress->n_comparisons; i++) {
        const comparison_message *comparison = progress->comparisons[i];
        sum_calls(&target, comparison->target);
        sum_calls(&current, comparison->current);
        if ((int)comparison->verdict == VERDICT_NOT_WORSE) {
            good++;
        } else if ((int)comparison->verdict != VERDICT_UNSPECIFIED) {
            if (bad < FEW) {
                add_comparison(table, answer->rollout, comparison);
            }
            bad++;
        }
    }

    table_add_text(table, "all types");
    table_add_format(table, "need attention: %zu, not worse: %zu, too few %s: %zu (-o wide shows each type)", bad, good,
                     finding_words(answer->rollout).calls, progress->n_comparisons - good - bad);
    add_calls_of_side(table, answer->rollout, "  new", "build", &target, "failed", 0);
    add_calls_of_side(table, answer->rollout, "  old", "build", &current, "failed", 0);
}

/* ---- the timeline ---- */

/* What somebody said, or else the finding that the tracker acted on. */
static void add_audit_reason(struct text_table *table, const audit_entry_message *entry, const rollout_message *after)
{
    const comparison_message *finding = after->decision;
    bool stops =
        (int)entry->event == CHANGE_EVENT_ROLLOUT_FROZEN || (int)entry->event == CHANGE_EVENT_ROLLOUT_ROLLED_BACK;
    const bool is_by_tracker = strcmp(entry->who, "qvtd") == 0;
    if (!stops || !is_by_tracker || finding == NULL || finding->target == NULL || finding->current == NULL ||
        after->reason[0] != '\0') {
        table_add_text(table, entry->why);
        return;
    }

    const struct finding_kind *kind = finding_kind_of((int)finding->verdict);
    const compared_calls_message *target = finding->target, *current = finding->current;
    if (finding_counts_votes(finding)) {
        table_add_text(table, finding->votes->text);
    } else if (finding_counts_calls(kind)) {
        table_add_format(table, "%s %s: %" PRIu64 " of %" PRIu64 " new %s, %" PRIu64 " of %" PRIu64 " old ones",
                         finding->actor_type, kind->name, finding_bad_calls(kind, target->failed, target->slow),
                         target->calls, finding_words(after).calls,
                         finding_bad_calls(kind, current->failed, current->slow), current->calls);
    } else {
        table_add_format(table, "%s: %s", kind->name, entry->why);
    }
}

static enum exit_code show_timeline(const get_rollout_response *answer)
{
    static const char *const header[] = {"TIME", "WHO", "WHAT", "STEP", "SHARE", "WHY"};
    struct text_table table = TABLE_INIT(6);
    char room[12], time[SHOW_TIME_MAX];
    table_add_header(&table, header);

    for (size_t i = 0; i < answer->n_timeline; i++) {
        const audit_entry_message *entry = answer->timeline[i];
        if (entry->after != NULL && entry->after->value_case == QUARK__VERSION__V1__AUDITED_RECORD__VALUE_ROLLOUT) {
            table_add_text(&table, show_time(entry->time, time));
            table_add_text(&table, entry->who);
            table_add_text(&table, show_enum(&quark__version__v1__change_event__descriptor, (int)entry->event, room));
            add_step(&table, entry->after->rollout, answer->rollout, 0);
            add_audit_reason(&table, entry, entry->after->rollout);
        }
    }

    fputc('\n', output());
    return table_show(&table);
}

/* ---- the status ---- */

static bool has_few_calls(const rollout_progress_message *progress)
{
    bool has_few = false;
    for (size_t i = 0; i < progress->n_comparisons; i++) {
        has_few = has_few || (int)progress->comparisons[i]->verdict == VERDICT_UNSPECIFIED;
    }
    return has_few;
}

static void add_progress(struct text_table *table, const get_rollout_response *answer)
{
    const rollout_progress_message *progress = answer->progress;
    const step_state_message *step = step_state_of(answer->rollout);
    const struct finding_words words = finding_words(answer->rollout);
    char room[24];

    if (progress->stalled) {
        table_add_text(table, "stalled");
        table_add_styled(table, STYLE_BAD, "yes: it has waited for longer than the tracker's --stalled-after");
    }
    table_add_pair(table, "waits for", progress->waits_for);

    if (progress->tester_link[0] != '\0') {
        table_add_text(table, "tester link");
        table_add_format(table, "%s (behind the address of your site)", progress->tester_link);
    }
    table_add_pair(table, "tester header", progress->tester_header);
    table_add_pair(table, "no testers", progress->no_testers_reason);

    bool says_time = (int)progress->wait == ROLLOUT_WAIT_TIME;
    if (!says_time && progress->step_left != NULL && progress->step_left->seconds > 0) {
        table_add_pair(table, "time left", show_duration(progress->step_left, room));
    }
    if (step != NULL && step->control_basis_points > 0) {
        table_add_text(table, "control");
        table_add_format(table, "the old silos have %g%% of the %s back, so that both sides can be compared",
                         step->control_basis_points / 100.0, words.actors);
    }
    table_add_pair(table, "approved", step != NULL && step->approved ? "yes" : "");

    table_add_text(table, "new silos");
    if (progress->target_silos_needed == 0) {
        table_add_format(table, "%u", (unsigned)progress->target_silos);
    } else {
        table_add_format(table, "%u, and %s step needs %u", (unsigned)progress->target_silos,
                         step != NULL && step->passed ? "the next" : "this", (unsigned)progress->target_silos_needed);
    }

    if (progress->_newcomer_basis_points_case !=
        QUARK__VERSION__V1__ROLLOUT_PROGRESS___NEWCOMER_BASIS_POINTS__NOT_SET) {
        table_add_text(table, "share of newcomers");
        add_share(table, progress->newcomer_basis_points);
    } else if (progress->pins) {
        table_add_pair(table, "share of newcomers", "none came in this step");
    }
    if (progress->_called_basis_points_case != QUARK__VERSION__V1__ROLLOUT_PROGRESS___CALLED_BASIS_POINTS__NOT_SET) {
        table_add_format(table, "share of %s", words.calls);
        add_share(table, progress->called_basis_points);
    }

    if (rollout_is_at_zero(answer->rollout) && (step == NULL || !step->passed)) {
        return; /* The guard compares nothing at 0 %. */
    }
    if (is_summed_up(answer->rollout)) {
        add_comparisons_in_short(table, answer);
        return;
    }

    if (!answer->rollout->require_comparison && has_few_calls(progress)) {
        table_add_format(table, "few %s", words.calls);
        table_add_format(table, "the step does not wait for a comparison; a few failed %s can still stop it",
                         words.calls);
    }
    for (size_t i = 0; i < progress->n_comparisons; i++) {
        add_comparison(table, answer->rollout, progress->comparisons[i]);
    }
}

/* The line "waits for" has the whole commands that answer a question. */
static void add_findings(struct text_table *table, const rollout_message *rollout)
{
    if (finding_of_stop(rollout) != NULL) {
        table_add_text(table, "finding");
        table_add_styled(table, STYLE_BAD, "%s", finding_of_stop(rollout)->text);

        char advice[HANG_ADVICE_MAX];
        hang_advice_describe(advice, rollout, own_advice_cluster(), own_advice_reach_flags());
        table_add_pair(table, "advice", advice);
    }
    if (finding_asks_operator(rollout)) {
        table_add_pair(
            table, "question",
            "this change may be meant: \"rollout resume\" accepts it for this release, and \"rollout rollback\" "
            "rejects the build");
    }
    for (size_t i = 0; i < rollout->n_accepted_findings; i++) {
        table_add_pair(table, "accepted", rollout->accepted_findings[i]->text);
    }
}

static void add_crashes(struct text_table *table, const char *side, const crashes_message *crashes)
{
    if (crashes != NULL) {
        table_add_format(table, "%s crashes", side);
        table_add_format(table, "%u, the last one of %s", (unsigned)crashes->count, crashes->silo_id);
    }
}

static void add_warnings(struct text_table *table, const get_rollout_response *answer)
{
    size_t shown = answer->n_warnings;
    if (is_summed_up(answer->rollout)) {
        shown = min_size(shown, FEW);
    }

    show_add_warnings(table, answer->warnings, shown);
    if (shown < answer->n_warnings) {
        table_add_text(table, "warning");
        table_add_styled(table, STYLE_WARNING, "and %zu more", answer->n_warnings - shown);
    }
}

static void add_unanswered_endpoints(struct text_table *table, const rollout_progress_message *progress)
{
    for (size_t i = 0; progress != NULL && i < progress->n_unanswered_endpoints; i++) {
        char text[UNANSWERED_TEXT_MAX];
        unanswered_describe(text, progress->unanswered_endpoints[i]);
        table_add_text(table, "warning");
        table_add_styled(table, STYLE_WARNING, "%s", text);
    }
}

static void add_moved_users(struct text_table *table, const rollout_message *rollout)
{
    if (rollout->moved_users > 0) {
        table_add_text(table, "pins");
        table_add_format(table, "about %" PRIu32 " %s lost their pin", rollout->moved_users,
                         rollout->moved_users == 1 ? "user" : "users");
    } else if ((int)rollout->earlier_users == EARLIER_USERS_MOVED) {
        table_add_pair(table, "pins", "the last step has ended those of the old build");
    }
}

static bool has_compared_calls(const rollout_message *rollout)
{
    if (rollout->decision == NULL) {
        return false;
    }
    const enum finding_basis basis = finding_kind_of((int)rollout->decision->verdict)->basis;
    return basis != FINDING_NONE && basis != FINDING_BY_CALLERS;
}

static void add_decision(struct text_table *table, const rollout_message *rollout)
{
    add_comparison(table, rollout, rollout->decision);
    if (!finding_counts_votes(rollout->decision)) {
        const char *calls = finding_words(rollout).calls;
        table_add_text(table, "  counted");
        table_add_format(table, "only the %s that the verdict rests on, not all %s of the rollout", calls, calls);
    }
}

enum exit_code rollout_show_status(const get_rollout_response *answer, const char *actor_type)
{
    const rollout_message *rollout = answer->rollout;
    struct text_table table = TABLE_INIT(2);
    const unsigned kept = rollout_kept_share(answer->rollout, answer->loads, answer->n_loads);
    enum exit_code code = show_rows(&answer->rollout, 1, actor_type, true, (struct extras){.kept = &kept});

    const struct finding_words words = finding_words(rollout);
    table_add_pair(&table, words.actors, answer->effect);
    if (answer->progress != NULL) {
        add_progress(&table, answer);
    } else if (has_compared_calls(rollout)) {
        add_decision(&table, rollout);
    }

    add_findings(&table, rollout);
    table_add_pair(&table, "undone",
                   rollout->undone ? "nothing was found against the target, so it may be deployed again" : "");
    table_add_pair(&table, "reason", rollout->reason);
    if (rollout->replaced_by != 0) {
        table_add_text(&table, "replaced by");
        table_add_format(&table, "rollout %" PRIu64, rollout->replaced_by);
    }

    add_crashes(&table, "new", rollout->crashes);
    add_crashes(&table, "old", rollout->current_crashes);
    if (rollout->nothing_compared) {
        table_add_text(&table, words.calls);
        table_add_format(&table, "nothing was compared: one of the versions had fewer than 200 %s", words.calls);
    }
    table_add_pair(&table, "untested", rollout->unreached ? "no known caller could get the target" : "");
    add_moved_users(&table, rollout);
    rollout_add_unseen(&table, rollout);
    add_unanswered_endpoints(&table, answer->progress);
    add_warnings(&table, answer);

    if (table.cell_count > 0) {
        code = table_show(&table);
    }
    rollout_print_endpoints(answer);
    if (answer->n_timeline > 0) {
        return show_timeline(answer);
    }
    return code;
}

void rollout_show_evidence(const get_rollout_response *answer)
{
    const rollout_message *rollout = answer->rollout;
    const comparison_message *decision = rollout->decision;
    struct text_table table = TABLE_INIT(2);

    /* A rollout with a reason may still have the decision of an earlier freeze. */
    if (decision != NULL && rollout->reason[0] == '\0' && !finding_counts_votes(decision) &&
        finding_counts_calls(finding_kind_of((int)decision->verdict))) {
        add_decision(&table, rollout);
    }
    add_crashes(&table, "new", rollout->crashes);
    add_crashes(&table, "old", rollout->current_crashes);
    table_print(&table, output());

    if (finding_of_stop(rollout) != NULL) {
        rollout_print_endpoint(rollout, finding_of_stop(rollout)->endpoint);
    }
}

enum exit_code rollout_show_answer(const struct session *session, const get_rollout_response *answer,
                                   const char *actor_type)
{
    if (session->settings->json) {
        return json_output(rpc_get_rollout.answer, &answer->base);
    }
    return rollout_show_status(answer, actor_type);
}
