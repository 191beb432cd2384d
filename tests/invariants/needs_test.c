/* Each invariant of the needed builds can fail. */
#include "server/control/callers/needs_state.h"
#include "tests/invariants/expect.h"
#include "tests/unit/server/control/callers/asking.h"

static struct asking asking;
static struct needs needs;

static uint64_t key_of(const char *silo_id)
{
    return mirror_silo_build_key(scene_silo(&asking.scene, silo_id));
}

static struct running_build *build_of(const char *silo_id)
{
    struct running_build *build = needs.first_build;
    while (build->key != key_of(silo_id)) {
        build = build->next;
    }
    return build;
}

/* Only the first call judges the service. Later ones read its result. */
static void ask_for_need(void)
{
    (void)needs_of_build(&needs, mirror_service(asking.scene.mirror, qvt_slice_text("orders")), 0, key_of("b1"));
}

static void a_step_reports_a_wrong_result(void)
{
    invariants_collect();
    asking_open(&asking);
    asking_deploy(&asking, "orders", "a", "a1 Order=1.0.0; a2 Order=1.0.0");
    asking_deploy(&asking, "orders", "b", "b1 Order=1.1.0");
    asking_ask(&asking, "billing Order 1.0.0");

    const struct needs_input input = {asking.scene.mirror, &asking.demand, demand_now_us(&asking.demand), NULL};
    needs_init(&needs);
    needs_begin(&needs, &input);
    ask_for_need();
    EXPECT_TEXT(invariants_take_first(), "none");

    struct running_build *kept = build_of("a1");
    EXPECT_BROKEN("needs 1", ask_for_need, kept->open, 1);
    EXPECT_BROKEN("needs 2", ask_for_need, kept->is_winner, true);
    EXPECT_BROKEN("needs 3", ask_for_need, kept->stays, true);
    EXPECT_BROKEN("needs 4", ask_for_need, kept->cause, NEED_NONE);
    EXPECT_BROKEN("needs 5", ask_for_need, needs.first_group->has_outside_caller, false);
    EXPECT_BROKEN("needs 6", ask_for_need, kept->callers.count, 0);

    needs_deinit(&needs);
    asking_close(&asking);
}

SUITE_MAIN("invariants/needs", SUITE_CASE(a_step_reports_a_wrong_result))
