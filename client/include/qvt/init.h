/* The defaults of all structs that a program fills for libqvt. */
#ifndef QVT_INIT_H
#define QVT_INIT_H

#include <stddef.h>

#include "qvt/activity.h"
#include "qvt/client.h"
#include "qvt/find.h"
#include "qvt/homes.h"
#include "qvt/life.h"
#include "qvt/silo.h"
#include "qvt/watch.h"

#ifdef __cplusplus
extern "C" {
#endif

/* For languages that cannot use macros: each function fills a struct as the _INIT of its type does. Pass the size that
 * the struct has in your program. A newer library then writes nothing behind it. */
QVT_API void qvt_activity_options_init(qvt_activity_options *out, size_t size);
QVT_API void qvt_client_options_init(qvt_client_options *out, size_t size);
QVT_API void qvt_call_options_init(qvt_call_options *out, size_t size);
QVT_API void qvt_find_request_init(qvt_find_request *out, size_t size);
QVT_API void qvt_homes_options_init(qvt_homes_options *out, size_t size);
QVT_API void qvt_homes_report_init(qvt_homes_report *out, size_t size);
QVT_API void qvt_life_options_init(qvt_life_options *out, size_t size);
QVT_API void qvt_silo_options_init(qvt_silo_options *out, size_t size);
QVT_API void qvt_registration_init(qvt_registration *out, size_t size);
QVT_API void qvt_watch_options_init(qvt_watch_options *out, size_t size);

#ifdef __cplusplus
}
#endif

#endif
