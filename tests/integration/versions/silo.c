/* A silo of the stories. It drains and ends after SIGTERM. It has these options:
 *
 *   id=ID hosts=TYPE version=VERSION  who it is
 *   homes                             the type has homes
 *   schema                            the silo reads and writes only the state schema 1
 *   uncounted                         the silo reports no calls to the tracker
 *   address=ADDRESS                   the silo registers this address, although it listens on 127.0.0.1
 *   fault_file=FILE                   each call fails while this file exists
 *   half_fault_file=FILE              every second call fails while this file exists
 *   hang_file=FILE                    the silo answers and reports no call while this file exists
 *   bad_actor=ID                      each call of this actor fails
 *   stuck_actor=ID                    the silo counts each call of this actor as failed, and sends no answer
 *   announces                         the silo finds each type that it calls, once at its start
 *   relays                            the silo treats a call from another silo like a call from outside
 *
 * With the options of calls.h, the silo is a caller too. It then makes one call for each call from outside. With
 * every_ms, it also calls by itself, and prints the answers. */
#include <arpa/inet.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#include "calls.h"
#include "options.h"

/* The reported latency is fixed, so that a busy machine makes no build look slow. */
enum { WORKERS = 6, WORKER_TURN_MS = 200, LATENCY_US = 100 };

/* It is also the message to an actor with a home, which only sends it. */
struct reply {
    struct sockaddr_in caller;
    struct answer answer;
};

static qvt_silo *silo;
static int listener;
static atomic_bool has_ended;

static void send_reply(const struct reply *reply)
{
    const char *text = reply->answer.text;
    sendto(listener, text, strlen(text), 0, (const struct sockaddr *)&reply->caller, sizeof reply->caller);
}

/* ---- actors with homes, which have no state */

static qvt_status restore_actor(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)actor;
    (void)state;
    return QVT_OK;
}

static qvt_status handle_message(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)actor;
    struct reply reply;
    memcpy(&reply, message->bytes.data, sizeof reply);
    send_reply(&reply);
    return calls_answer_is(&reply.answer, "ok") ? QVT_OK : QVT_UNAVAILABLE;
}

static qvt_status save_actor(qvt_homed_actor *actor)
{
    (void)actor;
    return QVT_OK;
}

static void end_actor(qvt_homed_actor *actor)
{
    (void)actor;
}

static void refuse_message(void *data, const qvt_returned_message *message)
{
    (void)data;
    if (message->has_travelled) {
        return; /* the new holder replies */
    }

    struct reply reply;
    memcpy(&reply, message->bytes.data, sizeof reply);
    reply.answer = (struct answer){"refused"};
    send_reply(&reply);
}

static void *run_actors(void *unused)
{
    qvt_silo_work(silo);
    return unused;
}

/* ---- calls */

static bool names_existing_file(const char *option)
{
    return options_has(option) && access(options_text(option), F_OK) == 0;
}

static bool names_actor(const char *option, const struct call *call)
{
    return options_has(option) && strcmp(call->actor_id, options_text(option)) == 0;
}

static bool has_fault(const struct call *call)
{
    static atomic_uint calls_served;
    if (atomic_fetch_add(&calls_served, 1) % 2 == 0 && names_existing_file("half_fault_file")) {
        return true;
    }
    return names_actor("bad_actor", call) || names_existing_file("fault_file");
}

static struct answer answer_to(const struct call *call)
{
    struct answer inner = {"ok"};
    if (options_has("calls") && (!call->is_from_silo || options_has("relays"))) {
        inner = calls_make(qvt_silo_client(silo), true);
    }
    if (calls_answer_is(&inner, "lost")) {
        return inner;
    }

    const char *verdict = has_fault(call) || calls_answer_is(&inner, "bad") ? "bad" : "ok";
    const char *inner_silos = inner.text + strcspn(inner.text, " ");
    struct answer answer;
    snprintf(answer.text, sizeof answer.text, "%s %.64s%.64s", verdict, options_text("id"), inner_silos);
    return answer;
}

static void serve_call(const struct call *call, struct reply *reply)
{
    if (names_existing_file("hang_file")) {
        return;
    }

    const char *type = options_text("hosts");
    if (names_actor("stuck_actor", call)) {
        qvt_client_note_method(qvt_silo_client(silo), type, call->actor_id, "Get", LATENCY_US, true);
        return;
    }

    if (options_has("homes")) {
        reply->answer = answer_to(call);
        const qvt_slice bytes = {.data = (const void *)reply, .len = sizeof *reply};
        if (qvt_silo_post(silo, type, call->actor_id, bytes, NULL) == QVT_OK) {
            return;
        }
        reply->answer = (struct answer){"lost POST_FAILED"};
    } else if (qvt_silo_may_activate(silo)) {
        reply->answer = answer_to(call);
        if (!options_has("uncounted")) {
            const bool has_failed = !calls_answer_is(&reply->answer, "ok");
            qvt_client_note_method(qvt_silo_client(silo), type, call->actor_id, "Get", LATENCY_US, has_failed);
        }
    } else {
        reply->answer = (struct answer){"refused"};
    }
    send_reply(reply);
}

static void *serve_calls(void *unused)
{
    while (!atomic_load(&has_ended)) {
        struct call call;
        struct reply reply = {0};
        socklen_t size = sizeof reply.caller;
        if (recvfrom(listener, &call, sizeof call, 0, (struct sockaddr *)&reply.caller, &size) == sizeof call) {
            serve_call(&call, &reply);
        }
    }
    return unused;
}

/* ---- the silo's life */

/* Returns the port. 0: it failed. */
static uint16_t open_listener(void)
{
    struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof here;
    const struct timeval turn = {.tv_usec = WORKER_TURN_MS * 1000};
    listener = socket(AF_INET, SOCK_DGRAM, 0);
    const bool is_open = setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &turn, sizeof turn) == 0 &&
                         bind(listener, (struct sockaddr *)&here, size) == 0 &&
                         getsockname(listener, (struct sockaddr *)&here, &size) == 0;
    return is_open ? ntohs(here.sin_port) : 0;
}

/* A plain close would drop the calls that wait in the socket, and their callers would get no refusal. Once the socket
 * is connected to itself, the kernel refuses all further calls. */
static void close_listener(void)
{
    struct sockaddr_in here;
    socklen_t size = sizeof here;
    if (getsockname(listener, (struct sockaddr *)&here, &size) != 0 ||
        connect(listener, (struct sockaddr *)&here, size) != 0) {
        abort();
    }

    struct call call;
    struct reply reply = {.answer = {"refused"}};
    while (recvfrom(listener, &call, sizeof call, 0, (struct sockaddr *)&reply.caller, &size) > 0) {
        send_reply(&reply);
    }
    close(listener);
}

static qvt_status start_silo(uint16_t port)
{
    const qvt_actor_version version = {.actor_type = options_text("hosts"),
                                       .version = options_text("version"),
                                       .has_state_schema = options_has("schema"),
                                       .reads_min = 1,
                                       .reads_max = 1,
                                       .writes = 1};
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = options_text("id");
    who.address = "127.0.0.1";
    if (options_has("address")) {
        who.address = options_text("address");
    }
    who.port = port;
    who.versions = &version;
    who.version_count = 1;

    const qvt_homed_type type = {version.actor_type, QVT_WITHOUT_LEASE_STOP, restore_actor, handle_message, save_actor,
                                 end_actor};
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    homes.types = &type;
    homes.type_count = 1;
    homes.on_returned = refuse_message;

    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    life.silo = &who;
    life.homes = options_has("homes") ? &homes : NULL;
    return qvt_silo_start(&silo, &life, NULL);
}

static void call_until_end(void)
{
    while (qvt_silo_phase(silo) != QVT_PHASE_ENDED) {
        const enum turn turn = calls_wait_for_turn();
        if (turn == TURN_END) {
            _Exit(0);
        }
        if (turn == TURN_CALL && qvt_silo_may_activate(silo)) {
            const struct answer answer = calls_make(qvt_silo_client(silo), true);
            puts(answer.text);
        }
    }
}

int main(int argc, char **argv)
{
    (void)argc;
    options_init(argv);
    setvbuf(stdout, NULL, _IOLBF, 0);
    const uint16_t port = open_listener();
    if (port == 0 || start_silo(port) != QVT_OK) {
        return 1;
    }
    if (options_has("announces")) {
        calls_announce(qvt_silo_client(silo));
    }

    pthread_t threads[WORKERS + 1];
    const int count = options_has("homes") ? WORKERS + 1 : WORKERS;
    for (int i = 0; i < count; i++) {
        if (pthread_create(&threads[i], NULL, i < WORKERS ? serve_calls : run_actors, NULL) != 0) {
            abort();
        }
    }
    call_until_end();

    atomic_store(&has_ended, true);
    for (int i = 0; i < count; i++) {
        pthread_join(threads[i], NULL);
    }
    close_listener();
    qvt_silo_free(silo);
    return 0;
}
