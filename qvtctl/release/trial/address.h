/* Reads the addresses of web pages as a browser does. Pure. */
#ifndef QVT_QVTCTL_RELEASE_TRIAL_ADDRESS_H
#define QVT_QVTCTL_RELEASE_TRIAL_ADDRESS_H

#include <stdbool.h>

/* Web servers refuse a request line of more than 8 KiB. */
enum { ADDRESS_ORIGIN_MAX = 300, ADDRESS_TARGET_MAX = 8192, ADDRESS_SHOWN_MAX = 96 };

#define ADDRESS_TESTER_PARAMETER "qvt-tester="

/* Both texts are printable ASCII without blanks, double quotes and backslashes. */
struct address {
    char origin[ADDRESS_ORIGIN_MAX]; /* "https://shop.example:8443", in lower case and without a default port */
    char target[ADDRESS_TARGET_MAX]; /* the path and the query, without the parameter of testers; begins with "/" */
};

/* Resolves a reference, and drops its fragment. `base` is NULL for a URL that a user has typed, and is never `out`.
 * Returns NULL, or a static text that says what is wrong, such as "has no valid host name". */
const char *address_resolve(struct address *out, const struct address *base, const char *reference);

bool address_has_same_origin(const struct address *a, const struct address *b);

/* Ignores the queries, and parameters such as ";jsessionid=1F", because they differ from visit to visit. */
bool address_has_same_path(const struct address *a, const struct address *b);

/* The path for messages. The query is left out, because it may have secrets. A long path keeps its end, which names
 * the file. The result lives as long as the block around the call. */
#define ADDRESS_PATH(address) address_show_path((address), (char[ADDRESS_SHOWN_MAX]){""})
const char *address_show_path(const struct address *address, char room[ADDRESS_SHOWN_MAX]);

#endif
