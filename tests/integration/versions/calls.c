#include "calls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "options.h"

enum { ACTORS = 1000, ANSWER_TIMEOUT_MS = 30000, RETRIES = 50, RETRY_PAUSE_MS = 100, IDLE_TURN_MS = 100 };

enum { BATCH_GAP_MS = 10 };

/* As in examples/orders/caller.c, a silo that has refused a call for a second counts as silent. */
enum { REFUSALS_AS_SILENCE = 10 };

bool calls_answer_is(const struct answer *answer, const char *word)
{
    return strncmp(answer->text, word, strlen(word)) == 0;
}

static struct answer lost(const char *why)
{
    struct answer answer;
    snprintf(answer.text, sizeof answer.text, "lost %s", why);
    return answer;
}

/* Returns 0, or an errno. ECONNREFUSED says that no process has got the call. */
static int exchange(int link, const qvt_found_silo *silo, const struct call *call, struct answer *answer)
{
    const char *cut_off_from = options_text("cut_off_from");
    if (cut_off_from != NULL && strncmp(silo->silo_id, cut_off_from, strlen(cut_off_from)) == 0) {
        return ECONNREFUSED;
    }

    struct sockaddr_in there = {.sin_family = AF_INET, .sin_port = htons((uint16_t)silo->port)};
    there.sin_addr.s_addr = inet_addr(silo->address);
    if (connect(link, (struct sockaddr *)&there, sizeof there) != 0 || send(link, call, sizeof *call, 0) < 0) {
        return errno;
    }

    struct pollfd readable = {.fd = link, .events = POLLIN};
    int count;
    do {
        count = poll(&readable, 1, options_number("timeout_ms", ANSWER_TIMEOUT_MS));
    } while (count < 0 && errno == EINTR);
    if (count <= 0) {
        return ETIMEDOUT;
    }
    return recv(link, answer->text, sizeof answer->text - 1, 0) < 0 ? errno : 0;
}

static struct answer call_silo(qvt_client *client, const qvt_found_silo *silo, const struct call *call, int attempt)
{
    struct answer answer = {""};
    const int link = socket(AF_INET, SOCK_DGRAM, 0);
    const int error = exchange(link, silo, call, &answer);
    close(link);

    const bool keeps_refusing = calls_answer_is(&answer, "refused") && attempt % REFUSALS_AS_SILENCE == 0;
    if ((error != 0 || keeps_refusing) && !options_has("without_silence")) {
        qvt_client_note_silence(client, silo->incarnation);
    }

    if (error == 0) {
        return answer;
    }
    return error == ECONNREFUSED ? (struct answer){"refused"} : lost("NO_ANSWER");
}

static unsigned count_types(void)
{
    return options_has("also_calls") ? 2 : 1;
}

static qvt_find_request request_for(unsigned type_index)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = options_text(type_index == 0 ? "calls" : "also_calls");
    request.version = options_text(type_index == 0 ? "wants" : "also_wants");
    request.caller = options_text("name");
    return request;
}

void calls_announce(qvt_client *client)
{
    for (unsigned i = 0; i < count_types(); i++) {
        const qvt_find_request request = request_for(i);
        qvt_find_result *found;
        if (qvt_client_find(&found, client, &request, NULL) == QVT_OK) {
            qvt_find_result_free(found);
        } else {
            fprintf(stderr, "the first find of %s has failed\n", request.actor_type);
        }
    }
}

static struct answer pick_and_call(qvt_client *client, unsigned type_index, const struct call *call, int attempt)
{
    qvt_find_request request = request_for(type_index);
    request.actor_id = options_has("without_id") ? NULL : call->actor_id;

    qvt_error error;
    qvt_call_options how = QVT_CALL_OPTIONS_INIT;
    how.error = &error;
    qvt_find_result *picked;
    if (qvt_client_pick(&picked, client, &request, &how) != QVT_OK) {
        struct answer answer;
        snprintf(answer.text, sizeof answer.text, "lost PICK_FAILED %.120s", error.message);
        return answer;
    }

    struct answer answer;
    if (qvt_find_result_count(picked) > 0) {
        answer = call_silo(client, qvt_find_result_silo(picked, 0), call, attempt);
    } else {
        answer = lost(qvt_empty_reason_name(qvt_find_result_empty_reason(picked)));
    }
    qvt_find_result_free(picked);
    return answer;
}

/* The library takes each of these picks for an answered call. */
static void pick_for_batch(qvt_client *client, unsigned type_index)
{
    for (int i = 0; i < options_number("batch", 0); i++) {
        char actor_id[32];
        snprintf(actor_id, sizeof actor_id, "actor-%d", i);
        qvt_find_request request = request_for(type_index);
        request.actor_id = actor_id;

        qvt_find_result *picked;
        if (qvt_client_pick(&picked, client, &request, NULL) == QVT_OK) {
            qvt_find_result_free(picked);
        }
        poll(NULL, 0, BATCH_GAP_MS);
    }
}

struct answer calls_make(qvt_client *client, bool is_from_silo)
{
    static atomic_uint calls_made;
    const unsigned number = atomic_fetch_add(&calls_made, 1), type_index = number % count_types();
    struct call call = {.is_from_silo = is_from_silo};
    snprintf(call.actor_id, sizeof call.actor_id, "actor-%u", number % ACTORS);
    if (options_has("actor") && number % (unsigned)options_number("actor_every", 1) == 0) {
        snprintf(call.actor_id, sizeof call.actor_id, "%s", options_text("actor"));
    }

    pick_for_batch(client, type_index);

    const int attempts = options_has("without_retry") ? 1 : 1 + RETRIES;
    struct answer answer = pick_and_call(client, type_index, &call, 1);
    for (int attempt = 2; attempt <= attempts && calls_answer_is(&answer, "refused"); attempt++) {
        poll(NULL, 0, RETRY_PAUSE_MS);
        answer = pick_and_call(client, type_index, &call, attempt);
    }
    return calls_answer_is(&answer, "refused") ? lost("REFUSED") : answer;
}

enum turn calls_wait_for_turn(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    if (poll(&input, 1, options_number("every_ms", IDLE_TURN_MS)) <= 0) {
        return options_has("every_ms") ? TURN_CALL : TURN_NONE;
    }

    char byte;
    return read(STDIN_FILENO, &byte, 1) == 1 ? TURN_CALL : TURN_END;
}
