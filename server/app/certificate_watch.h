/* Warns in the log before the tracker's certificate expires, and afterwards. All times are seconds since 1970. */
#ifndef QVT_SERVER_APP_CERTIFICATE_WATCH_H
#define QVT_SERVER_APP_CERTIFICATE_WATCH_H

#include <stdint.h>

#include "base/log.h"

/* Start from {.log = …}. */
struct certificate_watch {
    const struct log *log;
    int64_t expires_s; /* 0: no certificate was loaded yet */
    int64_t notice_s;  /* the warnings begin this long before the end */
    int64_t next_warning_s;
};

/* Call this each time a certificate is loaded. It warns at once if the certificate ends soon. */
void certificate_watch_load(struct certificate_watch *watch, int64_t expires_s, int64_t now_s);

/* Call this regularly after the first load. It warns when the end gets near, when it has come, and once a day. */
void certificate_watch_check(struct certificate_watch *watch, int64_t now_s);

#endif
