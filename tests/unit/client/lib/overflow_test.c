/* Finds from the cache follow an overflow as they follow a rollout. */
#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "rules/placement.h"
#include "rules/rollouts/rollout.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/watch_answers.h"

enum { ACTORS = 400, HALF = 5000 };

static bool ends; /* the overflow ends at revision 7 */

static void serve_overflow(struct fake_call *call)
{
    if (call->is_first) {
        answer_watch_reset(&call->answer, STORE_ID, 5);
        answer_watch_host(&call->more[0], "old", "1.0.0");
        answer_watch_host(&call->more[1], "new", "2.0.0");
        answer_watch_end(&call->more[2], STORE_ID, 5);
        answer_watch_overflow(&call->more[3], STORE_ID, 6, HALF);
        if (ends) {
            answer_watch_overflow(&call->more[4], STORE_ID, 7, 0);
        }
    }
}

/* Whether the first find at this revision sends the actor to the new silo. */
static bool goes_to_new(qvt_client *client, const char *actor_id, uint64_t revision)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    bool is_there = false, is_new = false;
    request.actor_type = "Order";
    request.actor_id = actor_id;
    while (!is_there) {
        qvt_find_result *found;
        EXPECT_EQUAL_FATAL(qvt_client_find(&found, client, &request, NULL), QVT_OK);
        is_there = qvt_find_result_count(found) > 0 && qvt_find_result_answer(found)->position.revision == revision;
        is_new = is_there && strcmp(qvt_find_result_silo(found, 0)->silo_id, "new") == 0;
        qvt_find_result_free(found);
        (void)sched_yield();
    }
    return is_new;
}

static unsigned count_overflowing(bool has_ended)
{
    unsigned count = 0;
    qvt_client *client = tracker_connect(NULL);
    ends = has_ended;
    tracker.serve_watch = serve_overflow;
    for (unsigned i = 0; i < ACTORS; i++) {
        char id[16];
        snprintf(id, sizeof id, "order-%u", i);
        const bool is_new = goes_to_new(client, id, has_ended ? 7 : 6);
        const uint32_t slot = rollout_slot(qvt_slice_text("Order"), qvt_slice_text(id));
        EXPECT_EQUAL(is_new, !has_ended && rollout_takes(PLACEMENT_OVERFLOW, HALF, slot));
        count += is_new;
    }
    qvt_client_free(client);
    return count;
}

static void actors_of_the_overflow_go_to_its_target_until_it_ends(void)
{
    const unsigned count = count_overflowing(false);
    EXPECT_COMPARE(count, >, ACTORS * 2 / 5);
    EXPECT_COMPARE(count, <, ACTORS * 3 / 5);
    EXPECT_EQUAL(count_overflowing(true), 0);
}

SUITE_MAIN("client/overflow", SUITE_CASE(actors_of_the_overflow_go_to_its_target_until_it_ends))
