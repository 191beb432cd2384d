/* The requests of an access log, and traffic of any length that is made from them. Errors end the process with code 2. */
#ifndef QVT_BENCH_GUARD_SITE_H
#define QVT_BENCH_GUARD_SITE_H

#include "rules/guard/endpoint.h"

struct request {
    double time_s;
    uint64_t user;
    const char *method;
    const char *path;
    unsigned status;
    double bytes;
    double ms;      /* negative: not known */
    bool is_asset;  /* a script, a style sheet or an image */
    bool is_chosen; /* it asks for the endpoint that some builds break */
};

/* The caller frees `items`. */
struct requests {
    struct request *items; /* ordered by time */
    size_t count;
};

struct site {
    char *text; /* of the file. The requests point into it */
    struct requests log;
    double length_s;
    struct endpoint_name chosen; /* empty: no endpoint is fit to be broken */
};

/* endpoint: a folded name or a part of a path. NULL chooses the endpoint with the most users among those that have 1 to
 * 3 % of the requests, or else the one that is nearest to that. */
struct site site_read(const char *file, const char *endpoint);
void site_free(struct site *site);

/* Repeats the log from a random place, with new users each time. It drops users until about `rate` requests a second
 * remain. A request without a latency gets one of about 5 ms. */
struct requests site_make_traffic(const struct site *site, double rate, uint64_t seed, double from_s, double until_s);

void requests_add(struct requests *requests, struct request request);

/* A random number from 0 to below 1. Equal arguments give the same number. */
double site_chance(uint64_t a, uint64_t b);

/* Whether the whole text is a decimal number within these limits. */
bool site_read_number(const char *text, double least, double most, double *out);

/* Prints the message as printf does, and ends the process. */
#define SITE_FAIL(...) (fprintf(stderr, "bench guard: " __VA_ARGS__), fputc('\n', stderr), exit(2))

#endif
