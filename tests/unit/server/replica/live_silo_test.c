/* When a silo that is not heard becomes suspect. */
#include <CUnit/CUnit.h>

#include "server/replica/live_silo.h"
#include "tests/support/suite.h"

/* The replica looks up what others heard when half of the lease has passed. One missed heartbeat would be less than that. */
static void a_silo_that_another_replica_hears_is_not_suspect_before_its_lease_was_looked_up(void)
{
    struct live_silos live_silos;
    struct live_silo *live;
    live_silos_init(&live_silos, 1, true);
    EXPECT_EQUAL_FATAL(live_silos_add(&live_silos, 7, qvt_slice_text("a"), 15000, 0, &live), QVT_OK);

    CU_ASSERT_PTR_NULL(live_silos_take_late(&live_silos, 8500000));
    CU_ASSERT_PTR_EQUAL(live_silos_take_late(&live_silos, 9000000), live);

    live->heard_here = true;
    live_silo_record_heartbeat(&live_silos, live, 10000000, 1);
    live_silo_learn(&live_silos, live, 10000000 + 500);
    CU_ASSERT_PTR_NULL(live_silos_take_late(&live_silos, 16250499));
    CU_ASSERT_PTR_EQUAL(live_silos_take_late(&live_silos, 16250500), live);
    live_silos_deinit(&live_silos);
}

SUITE_MAIN("server/replica/live_silo",
           SUITE_CASE(a_silo_that_another_replica_hears_is_not_suspect_before_its_lease_was_looked_up))
