/* For test programs with homes that do not look at the messages which their silo returns. */
#ifndef QVT_TESTS_SUPPORT_RETURNED_H
#define QVT_TESTS_SUPPORT_RETURNED_H

#include "qvt/homes.h"

static inline void ignore_returned(void *data, const qvt_returned_message *message)
{
    (void)data;
    (void)message;
}

#endif
