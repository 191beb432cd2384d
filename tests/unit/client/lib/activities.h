/* Makes an activity and its actors for tests. A failure ends the test. */
#ifndef QVT_TESTS_UNIT_CLIENT_LIB_ACTIVITIES_H
#define QVT_TESTS_UNIT_CLIENT_LIB_ACTIVITIES_H

#include <CUnit/CUnit.h>

#include "qvt/activity.h"

static inline qvt_activity *new_activity(void)
{
    qvt_activity *activity = NULL;
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    return activity;
}

static inline qvt_actor *actor_of(qvt_activity *activity, const char *type, const char *id)
{
    qvt_actor *actor = NULL;
    EXPECT_EQUAL_FATAL(qvt_activity_actor(&actor, activity, type, id), QVT_OK);
    return actor;
}

#endif
