#include "qvtctl/proxy/hangs.h"

/* A caller that leaves sooner says nothing about the silo, because users click on before a page has loaded. Deadlines
 * of gRPC are often shorter than a second. Test: client_that_gives_up_counts_if_it_has_sent_all_and_waited. */
enum { WAIT_MIN_MS = 1000, GRPC_WAIT_MIN_MS = 100 };

/* A hang lasts at least this many times the usual wait. So a caller may leave a report that is a little late.
 * Test: a_hang_lasts_twice_as_long_as_nine_in_ten_waits. */
enum { HANG_FACTOR = 2 };

void hangs_add_answer(struct hangs *hangs, const struct caller_wait *wait)
{
    if (wait->endpoint != NULL && wait->is_on_current) {
        usual_waits_add(&hangs->waits, wait->endpoint, wait->wait_ms, WAIT_ANSWERED);
    }
}

static enum hang_verdict compare_with_usual_wait(const struct caller_wait *wait, long usual_ms)
{
    /* The endpoint may be a new long poll. But then a good silo would serve the pages that poll it. */
    if (usual_ms == USUAL_WAIT_UNKNOWN) {
        return wait->is_on_target && !wait->has_silo_served ? HANG_FOUND : HANG_UNJUDGED;
    }
    return wait->wait_ms / HANG_FACTOR >= usual_ms ? HANG_FOUND : HANG_USUAL_WAIT;
}

enum hang_verdict hangs_add_left_request(struct hangs *hangs, const struct caller_wait *wait, bool is_grpc,
                                         struct endpoint_list tolerated)
{
    const long least_ms = is_grpc ? GRPC_WAIT_MIN_MS : WAIT_MIN_MS;
    if (wait->wait_ms < least_ms) {
        return HANG_NONE;
    }
    if (wait->endpoint == NULL) {
        return HANG_FOUND;
    }

    /* The endpoint may have been quick, and be a long poll now. When it is no longer tolerated, the old waits would make
     * that poll look like an outage. */
    if (endpoint_is_listed(tolerated, wait->endpoint->text)) {
        usual_waits_forget(&hangs->waits, wait->endpoint);
        return HANG_NONE;
    }

    const long usual_ms = usual_waits_get_ms(&hangs->waits, wait->endpoint);
    const enum hang_verdict verdict = compare_with_usual_wait(wait, usual_ms);
    if (wait->is_on_current) {
        usual_waits_add(&hangs->waits, wait->endpoint, wait->wait_ms, verdict == HANG_FOUND ? WAIT_HUNG : WAIT_LEFT);
    }
    return verdict;
}
