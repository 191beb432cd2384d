/* Feeds the lines of the local socket to their parser, and what it accepts to the rules of a call and to the counts of
 * requests. */
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "qvtctl/local/served.h"

#define NOW_MS INT64_C(1000000)

/* Whatever state a program brings, the next one can be read again. */
static void expect_readable(const struct attempts *attempts)
{
    struct buf text = BUF_INIT;
    struct line line;
    QVT_ASSERT(buf_append_text(&text, "next\ts\t\t\t\t\t\tGET\t\twaited\t") == QVT_OK);
    QVT_ASSERT(line_write_state(&text, attempts) == QVT_OK && buf_append_byte(&text, '\n') == QVT_OK);

    QVT_ASSERT(line_read(&line, (char *)text.data, text.len - 1));
    QVT_ASSERT(line.next.attempts.began_ms == attempts->began_ms);
    QVT_ASSERT(line.next.attempts.tried_count == attempts->tried_count);
    buf_deinit(&text);
}

static void decide(struct attempts_history *history, struct line_next *next)
{
    QVT_ASSERT(next->actor.data[next->actor.len] == '\0');
    if (next->progress == PROGRESS_NONE) {
        next->attempts = attempts_begin(history, next->timeout_ms, NOW_MS);
    } else if (next->progress == PROGRESS_ATTEMPT) {
        (void)attempts_find_silent(&next->attempts, next->outcome);
        (void)attempts_record(&next->attempts, history, next->call, next->outcome);
    }

    uint32_t pause_ms = 0;
    const struct attempts_pick pick = {.incarnation = next->actor.len};
    (void)attempts_decide(&next->attempts, history, pick, NOW_MS, &pause_ms);
    QVT_ASSERT(pause_ms <= ATTEMPTS_PAUSE_LONGEST_MS);
    expect_readable(&next->attempts);
}

struct conversation {
    struct attempts_history history;
    struct served served;
    struct served_requests requests;
};

/* The line gets memory of its own, so that the sanitizer sees each access beyond it. */
static void take_line(struct conversation *conversation, const uint8_t *data, size_t len)
{
    struct line line;
    char *text = malloc(len + 1);
    QVT_ASSERT(text != NULL);
    memcpy(text, data, len + 1);

    if (!line_read(&line, text, len)) {
        served_pass_second(&conversation->served);
    } else if (line.kind == LINE_NEXT) {
        decide(&conversation->history, &line.next);
    } else if (line.kind == LINE_BEGIN) {
        (void)served_begin(&conversation->served, &conversation->requests, &line.begin);
    } else if (line.kind == LINE_END) {
        served_end(&conversation->served, &conversation->requests, &line.end);
    }
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const qvt_actor_version version = {.actor_type = "orders", .version = "1.0.0"};
    const qvt_silo_options silo = {.versions = &version, .version_count = 1};
    struct conversation conversation = {.served.silo = &silo};
    served_init(&conversation.served);

    const uint8_t *newline;
    while (size > 0 && (newline = memchr(data, '\n', size)) != NULL) {
        const size_t len = (size_t)(newline - data);
        take_line(&conversation, data, len);
        data += len + 1;
        size -= len + 1;
    }

    served_end_all(&conversation.served, &conversation.requests);
    QVT_ASSERT(conversation.served.open_count == 0 && !served_has_unanswered(&conversation.served));
    served_deinit(&conversation.served);
    return 0;
}
