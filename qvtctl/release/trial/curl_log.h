/* Reads what `curl --verbose` has written to stderr. */
#ifndef QVT_QVTCTL_RELEASE_TRIAL_CURL_LOG_H
#define QVT_QVTCTL_RELEASE_TRIAL_CURL_LOG_H

enum { CURL_LOG_LINE_MAX = 1024, CURL_LOG_PROXY_MAX = 128 };

/* A text is empty if the log does not have it. Neither has the proxy's credentials. */
struct curl_log {
    char error[CURL_LOG_LINE_MAX];  /* curl's first error */
    char proxy[CURL_LOG_PROXY_MAX]; /* the proxy that curl has used, as in "http_proxy=http://squid:3128" */
};

/* Reads the file from its start, and closes it. curl must have had the environment of this process. */
struct curl_log curl_log_read(int file);

#endif
