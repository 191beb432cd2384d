/* Programs that do to libqvt what real hosts do. The first argument names the scene, and test_guest.py directs it.
 * A scene prints a line when it has reached a step, and reads a line where the test must act first. */
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"
#include "tests/support/returned.h"

static const qvt_actor_version CART = {.actor_type = "Cart", .version = "1.0.0"};

static qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
static qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
static qvt_silo *silo;

static void require(bool is_true, const char *what)
{
    if (!is_true) {
        printf("failed: %s\n", what);
        exit(1);
    }
}

static void await_test(void)
{
    char line[8];
    require(fgets(line, sizeof line, stdin) != NULL, "a line from the test");
}

static void start_silo(void)
{
    qvt_error error;
    who.silo_id = "cart-1";
    who.address = "127.0.0.1";
    who.port = 11111;
    who.versions = &CART;
    who.version_count = 1;
    life.silo = &who;

    require(qvt_silo_start(&silo, &life, &error) == QVT_OK, error.message);
}

static void serve_until_end(void)
{
    puts("up");
    qvt_silo_wait(silo, NULL);
    qvt_silo_free(silo);
}

static qvt_client *new_client(void)
{
    qvt_client *client = NULL;
    qvt_error error;
    require(qvt_client_new(&client, NULL, &error) == QVT_OK, error.message);
    return client;
}

static qvt_status ask_tracker(qvt_client *client)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_find_result *found = NULL;
    request.actor_type = "Cart";
    request.linearizable = true;
    call.timeout_ms = 30000;

    const qvt_status status = qvt_client_find(&found, client, &request, &call);
    qvt_find_result_free(found);
    return status;
}

static sigset_t block_signal(int number)
{
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    pthread_sigmask(SIG_BLOCK, &one, NULL);
    return one;
}

/* ---- threads and signals ---- */

static void plain_client(void)
{
    qvt_client *client = new_client();
    require(ask_tracker(client) == QVT_OK, "a find");
    puts("up");

    await_test();
    qvt_client_free(client);
}

/* Replaces the C library's function, so that a look-up of this one name never ends. */
__attribute__((visibility("default"))) int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints,
                                                       struct addrinfo **out)
{
    while (strcmp(name, "slow.invalid") == 0) {
        pause();
    }

    int (*look_up)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    *(void **)&look_up = dlsym(RTLD_NEXT, "getaddrinfo");
    return look_up(name, port, hints, out);
}

static void plain_silo(void)
{
    start_silo();
    serve_until_end();
}

static void block_after_the_start(void)
{
    start_silo();
    (void)block_signal(SIGTERM);
    serve_until_end();
}

static void take_the_signal_after_the_start(void)
{
    life.ignores_signals = true;
    start_silo();
    const sigset_t stop = block_signal(SIGTERM);
    puts("up");

    await_test();
    sigwait(&stop, &(int){0});
    qvt_silo_free(silo);
}

static void print_mask(const char *callback)
{
    sigset_t mask;
    pthread_sigmask(SIG_SETMASK, NULL, &mask);
    printf("%s USR1=%d TERM=%d\n", callback, sigismember(&mask, SIGUSR1), sigismember(&mask, SIGTERM));
}

static void print_in_warm_up(void *data)
{
    (void)data;
    print_mask("on_warm_up");
}

static void print_in_report(void *data, const qvt_silo_report *report)
{
    (void)data;
    print_mask(report->phase == QVT_PHASE_ENDED ? "on_end" : "on_progress");
}

static void print_in_deactivate(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    (void)data, (void)actor;
    print_mask("deactivate");
    qvt_deactivation_done(deactivation, QVT_OK);
}

static void masks_of_callbacks(void)
{
    qvt_actor *actor;
    require(qvt_activity_new(&life.activity, NULL) == QVT_OK, "an activity");
    require(qvt_activity_actor(&actor, life.activity, "Cart", "1") == QVT_OK, "an actor");
    qvt_actor_release(actor);

    life.ignores_signals = true;
    life.on_warm_up = print_in_warm_up;
    life.on_progress = life.on_end = print_in_report;
    life.deactivate = print_in_deactivate;
    (void)block_signal(SIGUSR1);
    start_silo();

    qvt_silo_free(silo);
    qvt_activity_free(life.activity);
}

static void end_with_nine(int number)
{
    (void)number;
    _exit(9);
}

static void crash(void *data, qvt_find_result *result, const qvt_error *error)
{
    (void)data, (void)result, (void)error;
    raise(SIGSEGV);
    _exit(1);
}

static void crash_in_a_callback(void)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "Cart";
    signal(SIGSEGV, end_with_nine);

    require(qvt_client_find_async(new_client(), &request, NULL, crash, NULL) == QVT_OK, "a find");
    await_test();
}

static void start_twice_with_own_handlers(void)
{
    signal(SIGTERM, end_with_nine);
    signal(SIGINT, end_with_nine);
    for (int i = 0; i < 2; i++) {
        start_silo();
        qvt_silo_free(silo);
    }
}

/* ---- homes ---- */

static sem_t is_handling, may_finish;

static qvt_status restore(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)actor, (void)state;
    return QVT_OK;
}

/* sem_wait is a cancellation point. */
static qvt_status handle(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)actor, (void)message;
    sem_post(&is_handling);
    sem_wait(&may_finish);
    puts("handled");
    return QVT_OK;
}

static qvt_status save(qvt_homed_actor *actor)
{
    puts("saved");
    return qvt_homed_pack(actor, &(qvt_homed_state){.bytes = qvt_slice_text("state")});
}

static void end(qvt_homed_actor *actor)
{
    (void)actor;
}

static void start_homed_silo(void (*on_held)(void *data, const qvt_held_slots *held))
{
    static const qvt_homed_type type = {"Cart", QVT_WITHOUT_LEASE_STOP, restore, handle, save, end};
    static qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    homes.on_returned = ignore_returned;
    homes.types = &type;
    homes.type_count = 1;
    homes.on_held = on_held;
    life.homes = &homes;
    start_silo();
}

static long seconds_until(int64_t until_us, clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (long)(until_us / 1000000 - now.tv_sec);
}

static void print_lease(void *data, const qvt_held_slots *held)
{
    (void)data;
    if (held->lease_until_us != 0) {
        printf("%ld %ld\n", seconds_until(held->lease_until_us, CLOCK_MONOTONIC),
               seconds_until(held->lease_until_boot_us, CLOCK_BOOTTIME));
        _exit(0);
    }
}

static void end_of_the_lease(void)
{
    start_homed_silo(print_lease);
    await_test();
}

/* ---- cancellation ---- */

static pthread_t start_thread(void *(*run)(void *data), void *data)
{
    pthread_t thread;
    require(pthread_create(&thread, NULL, run, data) == 0, "a thread");
    return thread;
}

static void join_cancelled(pthread_t thread)
{
    void *result = NULL;
    pthread_join(thread, &result);
    require(result == PTHREAD_CANCELED, "the thread's cancellation");
}

/* This has no cancellation point but the finds. */
static void *find_for_ever(void *client)
{
    for (;;) {
        const bool has_answer = ask_tracker(client) == QVT_OK;
        int before;
        pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
        require(has_answer, "a find");
        puts("find ended");
        pthread_setcancelstate(before, &before);
    }
    return NULL;
}

static void cancel_a_find(void)
{
    qvt_client *client = new_client();
    require(ask_tracker(client) == QVT_OK, "a find");
    puts("up");

    await_test(); /* the tracker is frozen */
    const pthread_t thread = start_thread(find_for_ever, client);
    puts("finding");

    await_test(); /* the thread sleeps */
    pthread_cancel(thread);
    puts("cancelled");
    join_cancelled(thread);
    qvt_client_free(client);
}

static void *wait_for_silo(void *unused)
{
    qvt_silo_wait(silo, NULL);
    return unused;
}

static void cancel_a_wait(void)
{
    start_silo();
    const pthread_t thread = start_thread(wait_for_silo, NULL);
    pthread_cancel(thread);
    join_cancelled(thread);
    qvt_silo_free(silo);
}

static void *work(void *unused)
{
    qvt_silo_work(silo);
    return unused;
}

static void note_held(void *data, const qvt_held_slots *held)
{
    (void)data;
    if (held->is_held[qvt_homed_slot("Cart", "1")]) {
        puts("held");
    }
}

static void cancel_workers(void)
{
    sem_init(&is_handling, 0, 0);
    sem_init(&may_finish, 0, 0);
    start_homed_silo(note_held);
    const pthread_t idle = start_thread(work, NULL);
    pthread_cancel(idle);
    join_cancelled(idle);

    await_test(); /* the silo holds the actor's slot */
    const pthread_t busy = start_thread(work, NULL);
    require(qvt_silo_post(silo, "Cart", "1", qvt_slice_text("add"), NULL) == QVT_OK, "a message");
    sem_wait(&is_handling);
    pthread_cancel(busy);
    sem_post(&may_finish);
    join_cancelled(busy);

    qvt_silo_stop(silo);
    qvt_silo_work(silo);
    qvt_silo_free(silo);
}

/* ---- the process's resources ---- */

/* GnuTLS's destructor makes the same call during exit(), while the library's thread goes on. */
static void handshake_after_the_destructor(void)
{
    void (*deinit)(void);
    qvt_client *client = new_client();
    *(void **)&deinit = dlsym(dlopen(NULL, RTLD_NOW), "gnutls_global_deinit");
    require(deinit != NULL, "GnuTLS");
    deinit();
    puts("up");

    await_test(); /* the tracker runs again */
    require(ask_tracker(client) == QVT_OK, "a find");
    qvt_client_free(client);
}

static void use_up_descriptors(void)
{
    struct rlimit limit;
    start_silo();
    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = 3;
    setrlimit(RLIMIT_NOFILE, &limit);
    puts("up");
    await_test();
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*play)(void);
    } scenes[] = {
        {"client", plain_client},
        {"silo", plain_silo},
        {"block-after-the-start", block_after_the_start},
        {"take-the-signal-after-the-start", take_the_signal_after_the_start},
        {"masks-of-callbacks", masks_of_callbacks},
        {"crash-in-a-callback", crash_in_a_callback},
        {"start-twice-with-own-handlers", start_twice_with_own_handlers},
        {"end-of-the-lease", end_of_the_lease},
        {"cancel-a-find", cancel_a_find},
        {"cancel-a-wait", cancel_a_wait},
        {"cancel-workers", cancel_workers},
        {"handshake-after-the-destructor", handshake_after_the_destructor},
        {"use-up-descriptors", use_up_descriptors},
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; i < sizeof scenes / sizeof scenes[0]; i++) {
        if (argc == 2 && strcmp(argv[1], scenes[i].name) == 0) {
            scenes[i].play();
            return 0;
        }
    }
    return 2;
}
