/* When a silo that is not heard becomes suspect. */
#include <CUnit/CUnit.h>

#include "server/replica/live_silo.h"
#include "tests/support/suite.h"

/* The replica looks up what others heard when half of the lease has passed. One missed heartbeat would be less than that. */
static void a_silo_that_another_replica_hears_is_not_suspect_before_its_lease_was_looked_up(void)
{
    struct pulses pulses;
    struct pulse *pulse;
    pulses_init(&pulses, 1, true);
    CU_ASSERT_EQUAL_FATAL(pulses_add(&pulses, 7, qvt_slice_text("a"), 15000, 0, &pulse), QVT_OK);
    CU_ASSERT_PTR_NULL(pulses_take_late(&pulses, 8500000));
    CU_ASSERT_PTR_EQUAL(pulses_take_late(&pulses, 9000000), pulse);
    pulse->heard_here = true;
    pulse_hear(&pulses, pulse, 10000000, 1);
    pulse_learn(&pulses, pulse, 10000000 + 500);
    CU_ASSERT_PTR_NULL(pulses_take_late(&pulses, 16250499));
    CU_ASSERT_PTR_EQUAL(pulses_take_late(&pulses, 16250500), pulse);
    pulses_deinit(&pulses);
}

SUITE_MAIN("server/replica/live_silo",
           SUITE_CASE(a_silo_that_another_replica_hears_is_not_suspect_before_its_lease_was_looked_up))
