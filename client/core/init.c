#include "qvt/init.h"

#include "base/defaults.h"

DEFINE_INIT(qvt_activity_options, QVT_ACTIVITY_OPTIONS_INIT)
DEFINE_INIT(qvt_client_options, QVT_CLIENT_OPTIONS_INIT)
DEFINE_INIT(qvt_call_options, QVT_CALL_OPTIONS_INIT)
DEFINE_INIT(qvt_find_request, QVT_FIND_REQUEST_INIT)
DEFINE_INIT(qvt_homes_options, QVT_HOMES_OPTIONS_INIT)
DEFINE_INIT(qvt_homes_report, QVT_HOMES_REPORT_INIT)
DEFINE_INIT(qvt_life_options, QVT_LIFE_OPTIONS_INIT)
DEFINE_INIT(qvt_silo_options, QVT_SILO_OPTIONS_INIT)
DEFINE_INIT(qvt_registration, QVT_REGISTRATION_INIT)
DEFINE_INIT(qvt_watch_options, QVT_WATCH_OPTIONS_INIT)
