/* Makes a tally: the table of endpoints, and the findings.
 *
 * tally_count.c counts the votes, tally_judge.c compares the builds, and tally_wording.c describes what was found. All
 * three read the kinds of votes from the table in vote_kind.c. */
#include "rules/guard/tally.h"

#include <math.h>
#include <stdlib.h>

#include "base/utf8.h"
#include "rules/guard/tally_count.h"
#include "rules/guard/tally_judge.h"
#include "rules/guard/tally_wording.h"

/* ---- the table of endpoints ---- */

/* The current build's calls of all endpoints. One request may cause many calls of methods, so these count apart. */
struct current_calls {
    double of_requests;
    double of_methods;
};

static struct current_calls sum_current_calls(const struct votes *votes)
{
    struct current_calls sum = {0, 0};
    for (const struct votes_endpoint *each = votes->endpoints; each < votes->endpoints + ENDPOINT_COUNT; each++) {
        if (each->is_method) {
            sum.of_methods += (double)each->sides[SIDE_CURRENT].calls;
        } else {
            sum.of_requests += (double)each->sides[SIDE_CURRENT].calls;
        }
    }
    return sum;
}

static bool is_busy(const struct vote_group *group, struct current_calls all)
{
    const double all_calls = group->endpoint->is_method ? all.of_methods : all.of_requests;
    return (double)group->sides[SIDE_CURRENT].calls >= VOTES_BUSY_SHARE * all_calls &&
           group->counts[VIEW_SHOWN][SIDE_CURRENT][FACT_VOTED] >= VOTES_BUSY_USERS_MIN &&
           strcmp(group->name, ENDPOINT_OTHER_NAME) != 0 && !group->is_first_answers;
}

static struct tally_side make_side(const struct vote_group *group, enum side side)
{
    const uint32_t *counts = group->counts[VIEW_SHOWN][side];
    struct tally_side shown = {
        .votes = counts[FACT_VOTED], .timed = counts[FACT_TIMED], .median_ms = tally_median_ms(&group->sides[side], 1)};
    memcpy(shown.of_kind, counts, sizeof shown.of_kind);
    return shown;
}

static struct tally_row make_row(const struct vote_group *group, struct endpoint_list tolerated,
                                 struct current_calls all)
{
    struct tally_row row = {.slow_above_ms = (uint32_t)group->slow_ms,
                            .is_tolerated = endpoint_is_listed(tolerated, group->name),
                            .shows_first_answers = group->is_first_answers,
                            .evidence = tally_strongest_evidence(group)};
    utf8_format(row.endpoint.text, sizeof row.endpoint.text, "%s", group->name);
    for (enum side side = 0; side < SIDE_COUNT; side++) {
        row.sides[side] = make_side(group, side);
    }

    row.is_unseen = is_busy(group, all) && !row.is_tolerated && row.sides[SIDE_TARGET].votes < VOTES_ENOUGH;
    return row;
}

/* A method has one row. It shows the times of the first answers if these say more than the later ones. */
static void join_first_answers(struct tally_row *row, const struct tally_row *first)
{
    const bool has_times = row->sides[SIDE_CURRENT].median_ms > 0 || row->sides[SIDE_TARGET].median_ms > 0;
    if (has_times && first->evidence <= row->evidence) {
        return;
    }

    row->shows_first_answers = true;
    row->slow_above_ms = first->slow_above_ms;
    row->evidence = fmax(row->evidence, first->evidence);
    for (enum side side = 0; side < SIDE_COUNT; side++) {
        row->sides[side].timed = first->sides[side].timed;
        row->sides[side].of_kind[VOTE_KIND_SLOW] = first->sides[side].of_kind[VOTE_KIND_SLOW];
        row->sides[side].median_ms = first->sides[side].median_ms;
    }
}

static int compare_rows(const void *left, const void *right)
{
    const struct tally_row *a = left, *b = right;
    if (a->evidence != b->evidence) {
        return a->evidence > b->evidence ? -1 : 1;
    }
    if (a->is_unseen != b->is_unseen) {
        return a->is_unseen ? -1 : 1;
    }
    return strcmp(a->endpoint.text, b->endpoint.text);
}

static void make_rows(struct vote_tally *out, const struct vote_groups *groups, const struct votes *votes)
{
    const struct current_calls all = sum_current_calls(votes);

    for (size_t i = 0; i < groups->count; i++) {
        const struct tally_row row = make_row(&groups->list[i], groups->input->tolerated, all);
        if (i > 0 && groups->list[i].endpoint == groups->list[i - 1].endpoint) {
            join_first_answers(&out->rows[out->count - 1], &row);
        } else {
            out->rows[out->count++] = row;
            out->unseen += row.is_unseen;
        }
    }
    qsort(out->rows, out->count, sizeof out->rows[0], compare_rows);
}

/* ---- the tally ---- */

void tally_make(struct vote_tally *out, const struct votes *votes, const struct tally_input *input)
{
    struct vote_groups groups;
    tally_count_endpoints(&groups, votes, input);

    memset(out, 0, sizeof *out);
    make_rows(out, &groups, votes);

    tally_find_gravest(&out->finding, &groups);
    tally_find_regression(&out->regression, &groups);
    if (tally_is_last_step(input)) {
        tally_find_broken_endpoint(&out->broken, &groups);
    } else if (!tally_has_found(&out->finding)) {
        out->finding = out->regression;
    }

    tally_explain_sums(&out->most_failed, &groups, VOTE_KIND_FAILED);
    tally_explain_sums(&out->most_slowed, &groups, VOTE_KIND_SLOW);

    if (tally_is_last_step(input) && tally_has_found(&input->suspicion->finding)) {
        tally_count_fresh(&out->fresh, &groups);
    }
}

bool tally_explain_by_hangs(struct tally_finding *out, const struct tally_hangs *hangs, uint64_t failed_calls)
{
    if (hangs->calls <= failed_calls / 2) {
        return false;
    }

    tally_describe_hangs(out, &hangs->endpoint);
    return true;
}
