/* Which requests count as failed: those that their clients give up, and those that the log lacks. */
#include "qvtctl/proxy/haproxy/request_log.h"

#include <CUnit/CUnit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "rules/guard/tally.h"
#include "tests/support/suite.h"

/* The fields of a line of HAProxy 2.6 that differ between the tests. */
struct line {
    const char *request, *ending, *grpc_status;
    int upload_ms, total_ms, bytes;
};

static const struct line QUICK_CANCEL = {"POST /a HTTP/2.0", "CD", "0", 0, 1, 200};

static struct roster roster;
static struct roster_entry *new_silo, *old_silo;

static struct roster_entry *entry_new(const char *server)
{
    struct roster_entry *entry = calloc(1, sizeof *entry + strlen(server) + 1);
    QVT_ASSERT(entry != NULL);
    memcpy(entry->server, server, strlen(server));
    return entry;
}

static void reset_roster(void)
{
    static struct roster_entry *entries[2];
    free(new_silo);
    free(old_silo);

    entries[0] = new_silo = entry_new("new");
    entries[1] = old_silo = entry_new("old");
    roster.entries = entries;
    roster.count = 2;

    old_silo->is_current = true;
    memset(&roster.hangs, 0, sizeof roster.hangs);
    memset(&roster.voter, 0, sizeof roster.voter);
}

/* The status is -1 if the request got no answer. */
static void log_with_status(const struct roster_entry *silo, const struct line *line, int status)
{
    static struct proxy_plan plan = {.slots[0].blamed = PLAN_NO_SERVER};
    static struct request_log log = {.backend = "shop"};
    int ends[2];
    QVT_ASSERT(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);

    dprintf(ends[1], "::1:1 [date] shop:in shop/%s %d/0/0/%d/%d %d 0 - - %s-- 1/1/0/0/0 0/0 ", silo->server,
            line->upload_ms, status < 0 ? -1 : line->total_ms, line->total_ms, status, line->ending);
    dprintf(ends[1], "{0|%s|-|%s|-|7/-/-|-/-|%d|-} \"%s\"\n", silo->server, line->grpc_status, line->bytes,
            line->request);
    close(ends[1]);

    log.socket.fd = ends[0];
    log.is_open = true;
    CU_ASSERT_TRUE(request_log_count(&log, &plan, &roster, 1));
}

static void log_line(const struct roster_entry *silo, const struct line *line)
{
    log_with_status(silo, line, -1);
}

static void log_quick_answer(const struct roster_entry *silo, const char *request, int status, const char *grpc_status)
{
    log_with_status(silo, &(struct line){request, "--", grpc_status, 0, 5, 200}, status);
}

static void client_that_gives_up_counts_if_it_has_sent_all_and_waited(void)
{
    static const struct {
        struct line line;
        uint64_t failed;
    } rows[] = {
        {{"GET /a HTTP/2.0", "CD", "-", 0, 1000, 200}, 1},
        {{"GET /a HTTP/2.0", "CD", "-", 0, 999, 200}, 0},
        {{"POST /a HTTP/2.0", "CD", "-", 0, 1000, 30000}, 1},
        {{"POST /a HTTP/2.0", "CD", "-", 0, 999, 200}, 0},
        {{"POST /a HTTP/1.1", "CH", "-", 0, 1000, 200000}, 1},
        {{"POST /a HTTP/1.1", "CD", "-", 0, 1000, 200}, 1},

        /* uploads */
        {{"POST /a HTTP/2.0", "CD", "-", 100, 5000, 200}, 0},
        {{"POST /a HTTP/2.0", "CD", "-", 0, 5000, 200000}, 0},
        {{"POST /a HTTP/2.0", "cD", "-", 0, 60000, 30000}, 0},
        {{"POST /a HTTP/1.1", "CD", "-", 0, 5000, 30000}, 0},

        /* with --grpc */
        {{"POST /a HTTP/2.0", "CD", "0", 0, 100, 200}, 1},
        {{"POST /a HTTP/2.0", "CD", "0", 0, 99, 200}, 0},
        {{"GET /a HTTP/2.0", "CD", "0", 0, 999, 200}, 0},
    };

    FOR_EACH_ROW(i, rows) {
        reset_roster();
        log_quick_answer(old_silo, rows[i].line.request, 200, "-");
        log_line(new_silo, &rows[i].line);
        EXPECT_EQUAL(new_silo->totals.failed, rows[i].failed);
        EXPECT_EQUAL(new_silo->totals.ok, 0);
    }
}

static void only_an_answer_without_an_error_shows_the_usual_wait_of_its_endpoint(void)
{
    static const struct {
        const char *request, *grpc_status;
        int status;
        uint64_t failed;
    } rows[] = {
        {"POST /orders/1 HTTP/2.0", "-", 200, 1}, {"POST /orders/1 HTTP/2.0", "-", 303, 1},
        {"POST /orders/1 HTTP/2.0", "-", 404, 0}, {"POST /orders/1 HTTP/2.0", "12", 200, 0},
        {"GET /orders/2 HTTP/2.0", "-", 200, 0},
    };

    FOR_EACH_ROW(i, rows) {
        reset_roster();
        log_quick_answer(old_silo, rows[i].request, rows[i].status, rows[i].grpc_status);
        log_line(new_silo, &(struct line){"POST /orders/2 HTTP/1.1", "CH", "-", 0, 3000, 200});
        EXPECT_EQUAL(new_silo->totals.failed, rows[i].failed);
        EXPECT_EQUAL(new_silo->totals.ok, 0);
    }
}

static void hangs_explain_the_failed_calls_only_if_they_are_most_of_them(void)
{
    static const struct line left = {"GET /a HTTP/2.0", "CD", "-", 0, 3000, 200};
    reset_roster();
    log_quick_answer(old_silo, left.request, 200, "-");
    log_line(new_silo, &left);

    new_silo->votes_for = VOTES_FOR_TARGET;
    new_silo->incarnation = 1;
    EXPECT_EQUAL(roster_count_target_hangs(&roster), 1);
    new_silo->totals.failed++;
    EXPECT_EQUAL(roster_count_target_hangs(&roster), 0);

    /* The tracker's sums also have the failures that silos and other proxies report. */
    const struct tally_hangs hangs = {.calls = 5, .endpoint = {ENDPOINT_OTHER_NAME}};
    struct tally_finding finding = {.text = ""};
    CU_ASSERT_FALSE(tally_explain_by_hangs(&finding, &hangs, 10));
    CU_ASSERT_TRUE(tally_explain_by_hangs(&finding, &hangs, 9));
    EXPECT_TEXT(finding.text, "Requests hung until their callers gave up");
}

static void old_polls_are_timed_once_a_caller_has_left_a_poll_of_the_target(void)
{
    static const struct line poll = {"GET /poll HTTP/2.0", "--", "-", 0, 25000, 200};
    reset_roster();
    old_silo->votes_for = VOTES_FOR_CURRENT;
    new_silo->votes_for = VOTES_FOR_TARGET;

    log_quick_answer(new_silo, "GET / HTTP/2.0", 200, "-");
    for (int i = 0; i < VOTES_ONE_SIDED_CURRENT_MIN; i++) {
        log_with_status(old_silo, &poll, 200);
    }
    const uint64_t timed = comparison_count_timed(&old_silo->totals);

    log_line(new_silo, &(struct line){poll.request, "CD", "-", 0, 10, 200});
    log_with_status(old_silo, &poll, 200);
    EXPECT_EQUAL(comparison_count_timed(&old_silo->totals), timed);

    log_line(new_silo, &(struct line){poll.request, "CD", "-", 0, 3000, 200});
    log_with_status(old_silo, &poll, 200);
    EXPECT_EQUAL(comparison_count_timed(&old_silo->totals), timed + 1);
}

static void drop_counts_once_against_the_silo_whose_line_is_missing(void)
{
    struct drop_ledger ledger = {0};
    reset_roster();
    drop_ledger_settle(&ledger, &roster, 0);

    for (int reading = 1; reading <= 2; reading++) {
        drop_account_set_ended(&new_silo->drops, 3);
        drop_account_set_ended(&old_silo->drops, reading);
        log_line(old_silo, &QUICK_CANCEL);
        drop_ledger_settle(&ledger, &roster, 3);

        EXPECT_EQUAL(new_silo->totals.failed, 3);
        EXPECT_EQUAL(old_silo->totals.failed, 0);
    }
}

static void earlier_drops_and_lost_lines_do_not_count(void)
{
    static const struct {
        int64_t ended, drops;
        uint64_t failed;
    } readings[] = {
        {5, 5, 0},  /* from before the start of qvtctl */
        {50, 5, 0}, /* lost lines */
        {90, 6, 0}, /* lost lines, and a drop of any silo */
        {92, 8, 2}, /* two drops */
        {0, 8, 2},  /* the server was added again */
        {1, 9, 3},
    };
    struct drop_ledger ledger = {0};
    reset_roster();

    FOR_EACH_ROW(i, readings) {
        drop_account_set_ended(&new_silo->drops, readings[i].ended);
        drop_ledger_settle(&ledger, &roster, readings[i].drops);
        EXPECT_EQUAL(new_silo->totals.failed, readings[i].failed);
    }
}

SUITE_MAIN("proxy/request_log", SUITE_CASE(client_that_gives_up_counts_if_it_has_sent_all_and_waited),
           SUITE_CASE(only_an_answer_without_an_error_shows_the_usual_wait_of_its_endpoint),
           SUITE_CASE(hangs_explain_the_failed_calls_only_if_they_are_most_of_them),
           SUITE_CASE(old_polls_are_timed_once_a_caller_has_left_a_poll_of_the_target),
           SUITE_CASE(drop_counts_once_against_the_silo_whose_line_is_missing),
           SUITE_CASE(earlier_drops_and_lost_lines_do_not_count))
