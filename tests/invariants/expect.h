/* For tests that break an invariant on purpose. */
#ifndef QVT_TESTS_INVARIANTS_EXPECT_H
#define QVT_TESTS_INVARIANTS_EXPECT_H

#include <string.h>

#include "tests/invariants/report.h"
#include "tests/support/suite.h"

/* Collects the reports of broken invariants from now on, so that they do not end the test. */
void invariants_collect(void);

/* The name of the first invariant that was reported since the last call, such as "mirror 3", or "none". Borrowed until
 * the next call. */
const char *invariants_take_first(void);

/* Gives the member a wrong value while the function `step` runs, and expects that the named invariant is reported. */
#define EXPECT_BROKEN(name, step, member, wrong_value)                                                                 \
    do {                                                                                                               \
        unsigned char right_value[sizeof(member)];                                                                     \
        memcpy(right_value, &(member), sizeof right_value);                                                            \
        (member) = (wrong_value);                                                                                      \
        step();                                                                                                        \
        memcpy(&(member), right_value, sizeof right_value);                                                            \
        EXPECT_TEXT(invariants_take_first(), name);                                                                    \
    } while (0)

#endif
