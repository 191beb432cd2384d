#define _GNU_SOURCE /* memfd_create */
#include "qvtctl/wrapper/exposure_check.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "qvtctl/cli/command.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/output/show.h"

#define SLOT "0"

/* The proxy adds these two headers to each request of a visitor. The address is reserved for examples (RFC 5737). */
#define VISITOR_HEADERS "qvt-slot: " SLOT "\r\nX-Forwarded-For: 192.0.2.1\r\n"

enum { VISITED, GIVEN };

/* False: visitors cannot reach --give, because it is a command or has another port. The query is left out, because it
 * may be a secret that visitors do not know. */
static bool make_visited_url(struct exposure_check *check)
{
    const qvt_silo_options *silo = check->silo;
    struct url give;
    if (!url_has_scheme(check->give) || url_read(&give, check->give, SLOT, silo->versions[0].actor_type) != NULL ||
        give.server.port != silo->port) {
        return false;
    }

    char address[SHOW_ADDRESS_MAX];
    snprintf(check->visited_url, sizeof check->visited_url, "http://%s%.*s",
             show_address(silo->address, silo->port, address), (int)strcspn(give.target, "?"), give.target);
    return true;
}

static int open_body(void)
{
    const int file = memfd_create("body", MFD_CLOEXEC);
    if (file < 0) {
        command_end_without_memory();
    }
    return file;
}

static void begin_visit(struct exposure_check *check, int64_t now_ms)
{
    check->stage = EXPOSURE_VISITING;
    check->bodies[VISITED] = open_body();
    check->request = (struct periodic_command){.text = check->visited_url,
                                               .timeout_ms = check->timeout_ms,
                                               .result = check->bodies[VISITED],
                                               .headers = VISITOR_HEADERS};
    (void)periodic_command_advance(&check->request, true, now_ms);
}

static void begin_give(struct exposure_check *check, int64_t now_ms)
{
    check->stage = EXPOSURE_GIVING;
    check->bodies[GIVEN] = open_body();
    check->request = (struct periodic_command){.text = check->give,
                                               .timeout_ms = check->timeout_ms,
                                               .arguments = {SLOT, check->silo->versions[0].actor_type},
                                               .result = check->bodies[GIVEN]};
    (void)periodic_command_advance(&check->request, true, now_ms);
}

static bool are_bodies_equal(const struct exposure_check *check)
{
    char visited[4096], given[sizeof visited];
    for (off_t at = 0;; at += (off_t)sizeof visited) {
        const ssize_t len = pread(check->bodies[VISITED], visited, sizeof visited, at);
        if (len != pread(check->bodies[GIVEN], given, sizeof given, at) ||
            (len > 0 && memcmp(visited, given, (size_t)len) != 0)) {
            return false;
        }
        if (len <= 0) {
            return true;
        }
    }
}

void exposure_check_stop(struct exposure_check *check)
{
    (void)periodic_command_advance(&check->request, false, 0);
    for (size_t i = VISITED; i <= GIVEN; i++) {
        if (check->bodies[i] != 0) {
            (void)close(check->bodies[i]);
            check->bodies[i] = 0;
        }
    }

    if (check->stage != EXPOSURE_DONE) {
        check->stage = EXPOSURE_DUE;
    }
}

static void finish(struct exposure_check *check, enum exposure result)
{
    check->stage = EXPOSURE_DONE;
    check->result = result;
    exposure_check_stop(check);

    if (result == EXPOSURE_FOUND) {
        report_notice("visitors of the proxy could read the state of a slot, because %s answers them as it answers "
                      "--give; let the handlers of --give, --take and --on-drain refuse each request that has the "
                      "header qvt-slot, or serve them on another port",
                      check->visited_url);
    }
}

static void advance_request(struct exposure_check *check, int64_t now_ms)
{
    if (periodic_command_advance(&check->request, true, now_ms) == PERIODIC_NO_RESULT) {
        return;
    }

    /* A visitor can read a body whose length is not stated, although --give fails with it. So only the status counts. */
    if (check->request.call.status / 100 != 2) {
        finish(check, EXPOSURE_NONE);
    } else if (check->stage == EXPOSURE_VISITING) {
        begin_give(check, now_ms);
    } else {
        finish(check, are_bodies_equal(check) ? EXPOSURE_FOUND : EXPOSURE_NONE);
    }
}

enum exposure exposure_check_advance(struct exposure_check *check, int64_t now_ms)
{
    if (check->stage == EXPOSURE_VISITING || check->stage == EXPOSURE_GIVING) {
        advance_request(check, now_ms);
    } else if (check->stage == EXPOSURE_DUE && make_visited_url(check)) {
        begin_visit(check, now_ms);
    } else if (check->stage == EXPOSURE_DUE) {
        finish(check, EXPOSURE_NONE);
    }
    return check->result;
}
