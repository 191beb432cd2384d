/* Only this file calls fetch_get. It leaves the origin of the user's URL neither for a redirect nor for an asset, so
 * the token reaches no other site. */
#include "qvtctl/release/trial/visit.h"

#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "qvtctl/cli/command.h"

/* A longer chain of redirects counts as a loop. */
enum { REDIRECTS_MAX = 10 };

struct visitor {
    struct fetch_tester tester;
    struct fetch_answer answer; /* the last one */
};

/* Moves the address along the redirects. */
static enum redirect follow_redirects(struct visitor *visitor, struct address *address, const char *accept,
                                      struct buf *cookies)
{
    const struct fetch_answer *answer = &visitor->answer;
    for (unsigned redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
        fetch_get(&visitor->answer, &visitor->tester, address, accept, cookies);
        if (answer->status / 100 != 3 || answer->location[0] == '\0' || answer->end == FETCH_TOO_SLOW) {
            return REDIRECT_NONE;
        }

        struct address next;
        if (address_resolve(&next, address, answer->location) != NULL) {
            return REDIRECT_INVALID;
        }

        const bool leaves = !address_has_same_origin(&next, address);
        *address = next;
        if (leaves) {
            return REDIRECT_LEAVES;
        }
    }
    return REDIRECT_LOOPS;
}

static struct load load_address(struct visitor *visitor, const struct address *first, bool is_asset,
                                struct address *last)
{
    /* Some sites set a cookie, and redirect until they get it back. */
    struct buf cookies = BUF_INIT;
    *last = *first;
    const enum redirect redirect = follow_redirects(visitor, last, is_asset ? "*/*" : "text/html,*/*;q=0.8", &cookies);
    buf_deinit(&cookies);

    return judge_load(&(struct load_input){.is_asset = is_asset,
                                           .asks = visitor->tester.asks,
                                           .first = first,
                                           .last = last,
                                           .answer = &visitor->answer,
                                           .redirect = redirect});
}

/* Browsers also look for HTML in an answer without a type. */
static bool may_be_html(const struct fetch_answer *answer)
{
    return answer->type[0] == '\0' || strstr(answer->type, "html") != NULL;
}

static void note_server_error(struct visit *visit, const struct fetch_answer *answer, const struct load *load)
{
    if (answer->status / 100 == 5 && visit->server_error.result == LOAD_WORKS) {
        visit->server_error = *load;
    }
}

/* The caller frees the result. */
static struct visit *load_page(struct visitor *visitor, const struct address *address)
{
    struct visit *visit = calloc(1, sizeof *visit);
    if (visit == NULL) {
        command_end_without_memory();
    }

    visit->load = load_address(visitor, address, false, &visit->address);
    note_server_error(visit, &visitor->answer, &visit->load);
    if (visit->load.result == LOAD_WORKS && may_be_html(&visitor->answer) &&
        !page_read(&visit->page, &visit->address, visitor->answer.body)) {
        visit->load.result = LOAD_UNCLEAR;
        (void)utf8_format(visit->load.text, sizeof visit->load.text,
                          "GET %s answered with HTML that is too large or too deeply nested", ADDRESS_PATH(address));
    }
    return visit;
}

/* Stops at an asset that hangs, because twenty of them would take minutes. */
static void load_assets(struct visitor *visitor, struct visit *visit)
{
    for (size_t i = 0; i < visit->page.asset_count; i++) {
        struct address last;
        const struct load load = load_address(visitor, &visit->page.assets[i], true, &last);
        note_server_error(visit, &visitor->answer, &load);
        if (load.result == LOAD_FAILS) {
            visit->failed_assets++;
        }
        if (load.result > visit->asset_load.result) {
            visit->asset_load = load;
        }

        if (load.result == LOAD_UNCLEAR || visitor->answer.end == FETCH_TOO_SLOW) {
            visit->has_skipped_assets = i + 1 < visit->page.asset_count;
            return;
        }
    }
}

/* The proxy comes first, because a long verdict loses its end. */
static void name_proxy(struct trial_verdict *verdict, const char *proxy)
{
    if (verdict->result != TRIAL_PASSED && proxy[0] != '\0') {
        *verdict = trial_verdict_make(verdict->result, "with %s, %s", proxy, verdict->text);
    }
}

void visit_url(struct tried_url *url, const struct fetch_tester *tester, bool has_old_build)
{
    struct visitor visitor = {.tester = *tester};
    struct visit *new = load_page(&visitor, &url->address);
    load_assets(&visitor, new);

    struct visit *old = NULL;
    if (has_old_build && new->load.result != LOAD_UNCLEAR &&new->asset_load.result != LOAD_UNCLEAR) {
        visitor.tester.asks = ASK_OLD_BUILD;
        old = load_page(&visitor, &url->address);
        if (new->failed_assets > 0) {
            load_assets(&visitor, old);
        }
    }

    if (tester->asks == ASK_AS_VISITOR) {
        url->verdict = judge_current_visit(new);
    } else {
        url->verdict = judge_visits(new, old);
    }
    name_proxy(&url->verdict, visitor.answer.proxy);
    url->has_shown_page = new->load.result == LOAD_WORKS;

    free(old);
    free(new);
    buf_deinit(&visitor.answer.bytes);
}
