/* A build fails only where the old one does not. If the fault may be that of a cache, a database or the URL, the trial
 * cannot tell. docs/reference/release.md has the rules. */
#include "qvtctl/release/trial/judge.h"

#include <string.h>

#include "base/utf8.h"

/* ---- one page or asset ---- */

QVT_PRINTF(3, 4)
static struct load describe_load(const struct load_input *input, enum load_result result, const char *format, ...)
{
    struct load load = {.result = result};
    char event[TRIAL_TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)utf8_vformat(event, sizeof event, format, arguments);
    va_end(arguments);

    if (input->redirect == REDIRECT_NONE && !address_has_same_path(input->first, input->last)) {
        (void)utf8_format(load.text, sizeof load.text, "GET %s led to %s, which %s", ADDRESS_PATH(input->first),
                          ADDRESS_PATH(input->last), event);
    } else {
        (void)utf8_format(load.text, sizeof load.text, "GET %s %s", ADDRESS_PATH(input->first), event);
    }
    return load;
}

/* A server in front of the proxy may have the assets. Its own outage says nothing about them. */
static bool is_from_asked_build(const struct load_input *input)
{
    const struct fetch_answer *answer = input->answer;
    if (input->asks == ASK_AS_VISITOR) {
        return true;
    }
    if (input->asks == ASK_OLD_BUILD) {
        return !answer->is_from_target;
    }
    return answer->is_from_target || (input->is_asset && answer->status < 500);
}

static struct load describe_other_source(const struct load_input *input)
{
    if (input->asks == ASK_OLD_BUILD) {
        return describe_load(input, LOAD_UNCLEAR, "got an answer of the new build");
    }
    if (input->redirect == REDIRECT_LEAVES) {
        return describe_load(input, LOAD_UNCLEAR, "redirected to %s without the header `qvt-tester: target`",
                             input->last->origin);
    }
    return describe_load(
        input, LOAD_UNCLEAR,
        "answered %u without the header `qvt-tester: target`, so it may not have reached the new build",
        input->answer->status);
}

static struct load judge_redirect(const struct load_input *input)
{
    if (input->redirect == REDIRECT_LOOPS) {
        return describe_load(input, LOAD_FAILS, "ran into a redirect loop");
    }
    if (input->redirect == REDIRECT_INVALID) {
        return describe_load(input, LOAD_FAILS, "redirected to an invalid address");
    }

    /* Assets may be at a CDN, which the trial does not ask. */
    if (input->is_asset) {
        return (struct load){.result = LOAD_WORKS};
    }
    return describe_load(input, LOAD_LEAVES, "redirected to %s%s", input->last->origin, ADDRESS_PATH(input->last));
}

static struct load judge_transfer(const struct load_input *input)
{
    const struct fetch_answer *answer = input->answer;
    switch (answer->end) {
    case FETCH_COMPLETE: break;
    case FETCH_TOO_SLOW: return describe_load(input, LOAD_FAILS, "took more than %d s", FETCH_TIMEOUT_S);
    case FETCH_TOO_LARGE: return describe_load(input, LOAD_UNCLEAR, "answered with more than %d MiB", FETCH_MIB_MAX);
    case FETCH_BROKEN:
        if (answer->status == 0) {
            return describe_load(input, LOAD_UNCLEAR, "got no answer (%s)", answer->error);
        }
        return describe_load(input, LOAD_FAILS, "got a broken answer (%s)", answer->error);
    }
    return (struct load){.result = LOAD_WORKS};
}

struct load judge_load(const struct load_input *input)
{
    const struct fetch_answer *answer = input->answer;
    if (answer->status == 0) {
        return judge_transfer(input);
    }
    if (answer->status == 429) {
        return describe_load(input, LOAD_UNCLEAR, "answered 429 because of a rate limit");
    }
    if (!is_from_asked_build(input)) {
        return describe_other_source(input);
    }

    if (answer->status >= 400) {
        return describe_load(input, LOAD_FAILS, "answered %u", answer->status);
    }
    if (input->redirect != REDIRECT_NONE) {
        return judge_redirect(input);
    }

    /* A single-page app answers the request for a missing script with its page. */
    if (input->is_asset && strstr(answer->type, "script") == NULL && strcmp(answer->type, "text/css") != 0) {
        return describe_load(input, LOAD_FAILS, "answered with the type \"%s\"", UTF8_SHORT_TEXT(answer->type));
    }
    return judge_transfer(input);
}

/* ---- the two builds ---- */

struct trial_verdict trial_verdict_make(enum trial_result result, const char *format, ...)
{
    struct trial_verdict verdict = {.result = result};
    va_list arguments;

    va_start(arguments, format);
    (void)utf8_vformat(verdict.text, sizeof verdict.text, format, arguments);
    va_end(arguments);
    return verdict;
}

static bool has_working_page(const struct visit *visit)
{
    return visit != NULL && visit->load.result == LOAD_WORKS;
}

/* The new build has a fault, and the old one does not show that the build is to blame. `old` may be NULL. */
static struct trial_verdict judge_without_comparison(const struct load *new, const struct load *old)
{
    if (old == NULL) {
        return trial_verdict_make(TRIAL_CANNOT_TELL, "%s, and no old silo works for a comparison", new->text);
    }
    return trial_verdict_make(TRIAL_CANNOT_TELL, "%s, but with the old build, %s", new->text, old->text);
}

static struct trial_verdict judge_failed_page(const struct visit *new, const struct visit *old)
{
    if (old == NULL) {
        return judge_without_comparison(&new->load, NULL);
    }
    if (has_working_page(old)) {
        return trial_verdict_make(TRIAL_FAILED, "%s, and the old build's page loads", new->load.text);
    }

    const bool do_both_leave = new->load.result == LOAD_LEAVES && old->load.result == LOAD_LEAVES;
    if (do_both_leave && address_has_same_path(&new->address, &old->address)) {
        return trial_verdict_make(TRIAL_PASSED, "%s with both builds, so no page was seen", new->load.text);
    }
    return judge_without_comparison(&new->load, &old->load);
}

/* The names of assets change from build to build, so only the numbers are compared. */
static struct trial_verdict judge_failed_assets(const struct visit *new, const struct visit *old)
{
    if (!has_working_page(old)) {
        return judge_without_comparison(&new->asset_load, old != NULL ? &old->load : NULL);
    }

    const bool is_worse = new->failed_assets > old->failed_assets;
    if (old->asset_load.result == LOAD_UNCLEAR || old->has_skipped_assets || (!is_worse && new->has_skipped_assets)) {
        return judge_without_comparison(&new->asset_load, &old->asset_load);
    }
    if (!is_worse) {
        return (struct trial_verdict){.result = TRIAL_PASSED};
    }

    if (old->failed_assets == 0) {
        return trial_verdict_make(TRIAL_FAILED, "%s, and the old build's scripts load", new->asset_load.text);
    }
    return trial_verdict_make(TRIAL_FAILED, "%s, and %zu assets fail where the old build has %zu failing",
                              new->asset_load.text, new->failed_assets, old->failed_assets);
}

static struct trial_verdict describe_good_page(const struct visit *new)
{
    const struct page *page = &new->page;
    struct trial_verdict verdict = trial_verdict_make(TRIAL_PASSED, "%s has ", ADDRESS_PATH(&new->address));

    if (page->title[0] != '\0') {
        (void)utf8_append(verdict.text, sizeof verdict.text, "the title \"%s\"", page->title);
    } else {
        (void)utf8_append(verdict.text, sizeof verdict.text, "no title");
    }

    (void)utf8_append(verdict.text, sizeof verdict.text, " and %zu asset%s", page->asset_count,
                      page->asset_count == 1 ? "" : "s");
    if (new->failed_assets > 0) {
        (void)utf8_append(verdict.text, sizeof verdict.text, "; %s, but no more assets fail than with the old build",
                          new->asset_load.text);
    }
    return verdict;
}

/* An installer or an error page may answer 200. But the change may also be meant, so a person must decide. */
static struct trial_verdict judge_working_page(const struct visit *new, const struct visit *old)
{
    if (old != NULL && old->load.result == LOAD_UNCLEAR) {
        return trial_verdict_make(TRIAL_CANNOT_TELL, "with the old build, %s", old->load.text);
    }
    if (has_working_page(old) && !address_has_same_path(&new->address, &old->address)) {
        return trial_verdict_make(TRIAL_CANNOT_TELL, "the new page ends at %s, and the old one at %s",
                                  ADDRESS_PATH(&new->address), ADDRESS_PATH(&old->address));
    }
    if (has_working_page(old) && old->page.names_assets && !new->page.names_assets) {
        return trial_verdict_make(TRIAL_CANNOT_TELL, "the page %s names no script or style sheet, unlike the old one",
                                  ADDRESS_PATH(&new->address));
    }
    if (has_working_page(old) && old->page.asset_count > 0 && new->page.asset_count == 0) {
        return trial_verdict_make(
            TRIAL_CANNOT_TELL, "the page %s has all its scripts and style sheets on other origins, unlike the old one",
            ADDRESS_PATH(&new->address));
    }
    return describe_good_page(new);
}

struct trial_verdict judge_visits(const struct visit *new, const struct visit *old)
{
    if (new->load.result == LOAD_UNCLEAR) {
        return trial_verdict_make(TRIAL_CANNOT_TELL, "%s", new->load.text);
    }
    if (!has_working_page(new)) {
        return judge_failed_page(new, old);
    }

    if (new->asset_load.result == LOAD_UNCLEAR) {
        return trial_verdict_make(TRIAL_CANNOT_TELL, "%s", new->asset_load.text);
    }
    if (new->failed_assets > 0) {
        const struct trial_verdict verdict = judge_failed_assets(new, old);
        if (verdict.result != TRIAL_PASSED) {
            return verdict;
        }
    }
    return judge_working_page(new, old);
}

/* ---- a current build ---- */

struct trial_verdict judge_current_visit(const struct visit *visit)
{
    if (visit->server_error.result != LOAD_WORKS) {
        return trial_verdict_make(TRIAL_FAILED, "%s", visit->server_error.text);
    }
    if (!has_working_page(visit)) {
        return trial_verdict_make(TRIAL_CANNOT_TELL, "%s", visit->load.text);
    }
    if (visit->asset_load.result != LOAD_WORKS) {
        return trial_verdict_make(TRIAL_CANNOT_TELL, "%s", visit->asset_load.text);
    }
    return describe_good_page(visit);
}
