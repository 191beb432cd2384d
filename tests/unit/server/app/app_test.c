#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CUnit/Basic.h>

#include "server/app/entropy_pool.h"
#include "server/app/flag_table.h"
#include "server/app/flags.h"
#include "server/app/listening.h"
#include "server/app/open_store.h"
#include "tests/support/suite.h"

extern char **environ;

static struct settings settings;
static enum flags_action action;
static qvt_error error;
static const char *environment_name;
static char environment_value[256];

static char *fake_environment(const char *name)
{
    return environment_name != NULL && strcmp(name, environment_name) == 0 ? environment_value : NULL;
}

static void set_environment(const char *name, const char *value)
{
    environment_name = name;
    snprintf(environment_value, sizeof(environment_value), "%s", value);
}

/* The words are copied into storage that outlives the settings, as argv does. */
static qvt_status parse(const char *first, const char *second)
{
    static char words[3][128];
    char *argv[] = {words[0], words[1], words[2], NULL};
    snprintf(words[0], sizeof(words[0]), "qvtd");
    snprintf(words[1], sizeof(words[1]), "%s", first == NULL ? "" : first);
    snprintf(words[2], sizeof(words[2]), "%s", second == NULL ? "" : second);
    int argc = first == NULL ? 1 : second == NULL ? 2 : 3;
    settings_deinit(&settings);
    return flags_parse(&settings, argc, argv, fake_environment, &action, &error);
}

static void without_flags_the_defaults_of_the_specification_hold(void)
{
    environment_name = NULL;
    EXPECT_EQUAL(parse(NULL, NULL), QVT_OK);
    EXPECT_EQUAL(action, FLAGS_SERVE);
    EXPECT_TEXT(settings.grpc_listen, "127.0.0.1:7070");
    EXPECT_TEXT(settings.http_listen, "127.0.0.1:7080");
    CU_ASSERT_PTR_NULL(settings.store);
    EXPECT_EQUAL(settings.api.cache_ttl_ms, 10000);
    EXPECT_EQUAL(settings.api.progress_interval_ms, 4000);
    EXPECT_EQUAL(settings.api.limits.lease_default_ms, 15000);
    EXPECT_EQUAL(settings.api.limits.silos, 100000);
    EXPECT_EQUAL(settings.grpc.max_message_bytes, 4u << 20);
    EXPECT_EQUAL(settings.api.limits.history_bytes, 64u << 20);
    EXPECT_EQUAL(settings.api.limits.dead_us, INT64_C(7) * 24 * 3600 * 1000 * 1000);
}

static void a_value_follows_as_next_word_or_after_an_equals_sign(void)
{
    environment_name = NULL;
    EXPECT_EQUAL(parse("--store", "memory"), QVT_OK);
    EXPECT_TEXT(settings.store, "memory");
    EXPECT_EQUAL(parse("--store=sqlite:/x=y", NULL), QVT_OK);
    EXPECT_TEXT(settings.store, "sqlite:/x=y");
    EXPECT_EQUAL(parse("--history-age=90m", NULL), QVT_OK);
    EXPECT_EQUAL(settings.api.limits.history_us, 5400000000);
    EXPECT_EQUAL(parse("--history-bytes=128KiB", NULL), QVT_OK);
    EXPECT_EQUAL(settings.api.limits.history_bytes, 131072);
    EXPECT_EQUAL(parse("--log-format=json", NULL), QVT_OK);
    EXPECT_EQUAL(settings.log_format, 1);
}

static void the_command_line_wins_over_the_environment(void)
{
    set_environment("QVT_LEASE_TTL", "20s");
    EXPECT_EQUAL(parse(NULL, NULL), QVT_OK);
    EXPECT_EQUAL(settings.api.limits.lease_default_ms, 20000);
    EXPECT_EQUAL(parse("--lease-ttl", "30s"), QVT_OK);
    EXPECT_EQUAL(settings.api.limits.lease_default_ms, 30000);
}

static void help_and_version_win_over_faults(void)
{
    environment_name = NULL;
    EXPECT_EQUAL(parse("--bogus", "--help"), QVT_OK);
    EXPECT_EQUAL(action, FLAGS_HELP);
    EXPECT_EQUAL(parse("--version", NULL), QVT_OK);
    EXPECT_EQUAL(action, FLAGS_VERSION);
}

static void expect_fault(qvt_status status, const char *message)
{
    EXPECT_EQUAL(status, QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.message, message);
}

static void a_fault_names_the_flag_the_value_and_the_rule(void)
{
    environment_name = NULL;
    expect_fault(parse("--bogus", NULL), "unknown flag --bogus; see qvtd --help");
    expect_fault(parse("--bogus=1", NULL), "unknown flag --bogus; see qvtd --help");
    expect_fault(parse("extra", NULL), "unexpected argument \"extra\"; see qvtd --help");
    expect_fault(parse("--store", NULL), "--store needs a value (STORE)");

    expect_fault(parse("--log-level", "loud"), "--log-level: \"loud\" is not one of debug, info, warn, error");
    expect_fault(parse("--lease-ttl=15", NULL),
                 "--lease-ttl: \"15\" is not a duration such as 500ms, 10s, 1.5h, 1h30m or 7d");
    expect_fault(parse("--max-silos=-1", NULL), "--max-silos: \"-1\" is not a whole number");
    expect_fault(parse("--max-silos=0", NULL), "--max-silos: 0 is not within 1 and 10000000");
    expect_fault(parse("--suspect-after=3", NULL), "--suspect-after: 3 is not within 1 and 2");
    expect_fault(parse("--max-silos=99999999999999999999999", NULL),
                 "--max-silos: \"99999999999999999999999\" is not a whole number");
    expect_fault(parse("--max-message-bytes=1GiB", NULL), "--max-message-bytes: 1GiB is not within 1KiB and 64MiB");

    expect_fault(parse("--min-lease-ttl", "20m"), "--min-lease-ttl is above --max-lease-ttl");

    expect_fault(parse("--store=", NULL), "--store needs a value (STORE)");
    expect_fault(parse("--auth-file=", NULL), "--auth-file needs a value (FILE); to serve without identity, leave "
                                              "auth-file out: anyone may then do everything");
    expect_fault(parse("--store='memory", NULL), "--store: a quote begins the value and does not end it");
    expect_fault(parse("--http-listen", "*:0"), "--http-listen: \"*:0\" is not a numeric address or localhost, and a "
                                                "port, such as 127.0.0.1:7070 or 0.0.0.0:7070");
}

static void an_empty_variable_counts_as_not_set(void)
{
    static const char *const names[] = {"QVT_LOG_LEVEL", "QVT_STORE", "QVT_CACHE_TTL", "QVT_INSECURE", "QVT_TLS_CERT"};
    FOR_EACH_ROW(i, names) {
        suite_label_row(names[i]);
        set_environment(names[i], i % 2 == 0 ? "" : " ");
        EXPECT_EQUAL(parse(NULL, NULL), QVT_OK);
        CU_ASSERT_PTR_NULL(settings.store);
        CU_ASSERT_PTR_NULL(settings.tls.certificate_file);
    }
    set_environment("QVT_AUTH_FILE", " ");
    EXPECT_EQUAL(parse(NULL, NULL), QVT_INVALID_ARGUMENT);
}

static void blanks_and_quotes_around_a_value_are_ignored(void)
{
    set_environment("QVT_STORE", "\"memory\"\r");
    EXPECT_EQUAL(parse("--http-listen= 127.0.0.1:1 ", NULL), QVT_OK);
    EXPECT_TEXT(settings.store, "memory");
    EXPECT_TEXT(settings.http_listen, "127.0.0.1:1");
    EXPECT_EQUAL(parse("--http-host", "a, b ,c"), QVT_OK);
    EXPECT_TEXT(settings.http.hosts, "a,b,c");
    environment_name = NULL;
}

static char warned[512];

static void collect(void *data, enum log_level level, qvt_slice line)
{
    size_t len = strlen(warned);
    (void)data, (void)level;
    snprintf(warned + len, sizeof(warned) - len, "%.*s", (int)line.len, (const char *)line.data);
}

static void an_unknown_variable_gets_a_warning(void)
{
    const struct log log = {LOG_WARN, LOG_TEXT, collect, NULL, clock_system()};
    static const char *const known[] = {"QVT_AUTH_FILE",
                                        "QVT_ENDPOINTS",
                                        "QVT_TOKEN",
                                        "QVT_CLIENT_TLS_CA",
                                        "QVT_SERVICE_HOST",
                                        "QVT_PORT_7070_TCP",
                                        "QVT_STABLE_SERVICE_HOST",
                                        "QVT_STABLE_SERVICE_PORT_GRPC",
                                        "QVT_STABLE_PORT_7070_TCP_ADDR"};

    environ = (char *[]){NULL};
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        setenv(known[i], "x", 1);
    }

    setenv("QVT_PORT", "tcp://10.0.0.1:7070", 1);
    flags_warn(&log);
    EXPECT_TEXT(warned, "");

    setenv("QVT_AUTHFILE", "/etc/qvt/auth", 1);
    flags_warn(&log);
    CU_ASSERT_PTR_NOT_NULL(strstr(warned, "name=QVT_AUTHFILE"));
    CU_ASSERT_PTR_NULL(strstr(warned, "/etc"));
}

static void the_help_names_every_default(void)
{
    FILE *file = tmpfile();
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    flags_help(file);
    char text[8192] = "";
    rewind(file);
    EXPECT_COMPARE(fread(text, 1, sizeof(text) - 1, file), >, 1000);
    fclose(file);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "--grpc-listen ADDR:PORT"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "[127.0.0.1:7080]"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "QVT_LOG_LEVEL"));
}

static void the_state_directory_is_made_for_its_owner_alone(void)
{
    char base[] = "/tmp/qvt-test-XXXXXX";
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(base));
    char path[256];
    char expected[256];
    struct stat info;
    set_environment("HOME", base);
    EXPECT_EQUAL(open_store_default_path(path, sizeof(path), fake_environment, &error), QVT_OK);
    snprintf(expected, sizeof(expected), "%s/.local/state/qvt/qvt.db", base);
    EXPECT_TEXT(path, expected);
    *strrchr(path, '/') = '\0';
    EXPECT_EQUAL_FATAL(stat(path, &info), 0);
    EXPECT_EQUAL(info.st_mode & 0777, 0700);
    static const char *const LEFT[] = {"/.local/state/qvt", "/.local/state", "/.local", ""};
    for (size_t i = 0; i < 4; i++) {
        snprintf(path, sizeof(path), "%s%s", base, LEFT[i]);
        EXPECT_EQUAL(rmdir(path), 0);
    }
}

static void without_a_home_directory_the_error_says_what_to_set(void)
{
    char path[64];
    set_environment("XDG_STATE_HOME", "relative");
    EXPECT_EQUAL(open_store_default_path(path, sizeof(path), fake_environment, &error), QVT_FAILED_PRECONDITION);
    CU_ASSERT_PTR_NOT_NULL(strstr(error.message, "--store"));
    set_environment("XDG_STATE_HOME", "/proc/nowhere");
    EXPECT_EQUAL(open_store_default_path(path, sizeof(path), fake_environment, &error), QVT_UNAVAILABLE);
    CU_ASSERT_PTR_NOT_NULL(strstr(error.message, "/proc/nowhere"));
}

static void random_bytes_are_given_once(void)
{
    static uint64_t seen[1000];
    struct entropy_pool pool;
    entropy_pool_init(&pool);
    for (size_t i = 0; i < 1000; i++) {
        seen[i] = entropy_u64(&pool.entropy);
        for (size_t j = 0; j < i; j++) {
            EXPECT_COMPARE_FATAL(seen[i], !=, seen[j]);
        }
    }
    static uint8_t large[5000];
    entropy_fill(&pool.entropy, large, sizeof(large));
    EXPECT_COMPARE(memcmp(large, large + 2500, 2500), !=, 0);
}

static void every_number_has_a_member_of_its_own_with_room_for_it(void)
{
    enum { NUMBERS_MIN = 60 };
    size_t numbers = 0;

    for (size_t i = 0; i < flag_count; i++) {
        const struct flag *flag = &flag_table[i];
        const void *member = (const char *)&settings + flag->offset;
        char text[64];
        for (size_t j = 0; j < i; j++) {
            EXPECT_COMPARE(flag_table[j].offset, !=, flag->offset);
        }

        if (flag->max > 0) {
            uint64_t number = flag->kind == FLAG_DURATION_US ? flag->max / 1000 : flag->max;
            bool is_time = flag->kind == FLAG_DURATION || flag->kind == FLAG_DURATION_US;
            snprintf(text, sizeof(text), "%llu%s", (unsigned long long)number, is_time ? "ms" : "");
            EXPECT_EQUAL(flag_read(flag, text, &settings, &error), QVT_OK);
            EXPECT_EQUAL(flag->size == 4 ? *(const uint32_t *)member : *(const uint64_t *)member, flag->max);
            numbers++;
        }
    }

    EXPECT_COMPARE(numbers, >=, NUMBERS_MIN);
}

static void public_listener_needs_tls_and_auth_or_insecure(void)
{
    struct settings asked = {.grpc_listen = "127.0.0.1:1", .http_listen = "localhost:1"};
    EXPECT_EQUAL(listening_check(&asked, &error), QVT_OK);

    asked.http_listen = "[::]:1";
    EXPECT_EQUAL(listening_check(&asked, &error), QVT_FAILED_PRECONDITION);
    CU_ASSERT_PTR_NOT_NULL(strstr(error.message, "--http-listen [::]:1"));
    asked.insecure = true;
    EXPECT_EQUAL(listening_check(&asked, &error), QVT_OK);

    asked = (struct settings){.grpc_listen = "10.0.0.1:1", .http_listen = "no address"};
    EXPECT_EQUAL(listening_check(&asked, &error), QVT_FAILED_PRECONDITION);
    asked.tls.certificate_file = "server.pem";
    EXPECT_EQUAL(listening_check(&asked, &error), QVT_FAILED_PRECONDITION);
    asked.auth_file = "credentials";
    EXPECT_EQUAL(listening_check(&asked, &error), QVT_OK);
    asked.tls.certificate_file = NULL;
    EXPECT_EQUAL(listening_check(&asked, &error), QVT_FAILED_PRECONDITION);
    asked.grpc_listen = "[::1]:1";
    EXPECT_EQUAL(listening_check(&asked, &error), QVT_OK);
}

static void localhost_is_the_loopback_address(void)
{
    char out[LISTENING_ADDRESS_MAX];
    listening_address(out, "localhost:7080");
    EXPECT_TEXT(out, "127.0.0.1:7080");
    listening_address(out, "LocalHost:0");
    EXPECT_TEXT(out, "127.0.0.1:0");
    listening_address(out, "localhosts:1");
    EXPECT_TEXT(out, "localhosts:1");
    listening_address(out, "[::1]:1");
    EXPECT_TEXT(out, "[::1]:1");
}

SUITE_MAIN("server/app", SUITE_CASE(every_number_has_a_member_of_its_own_with_room_for_it),
           SUITE_CASE(localhost_is_the_loopback_address), SUITE_CASE(public_listener_needs_tls_and_auth_or_insecure),
           SUITE_CASE(without_flags_the_defaults_of_the_specification_hold),
           SUITE_CASE(a_value_follows_as_next_word_or_after_an_equals_sign),
           SUITE_CASE(the_command_line_wins_over_the_environment), SUITE_CASE(help_and_version_win_over_faults),
           SUITE_CASE(a_fault_names_the_flag_the_value_and_the_rule), SUITE_CASE(an_empty_variable_counts_as_not_set),
           SUITE_CASE(blanks_and_quotes_around_a_value_are_ignored), SUITE_CASE(the_help_names_every_default),
           SUITE_CASE(the_state_directory_is_made_for_its_owner_alone),
           SUITE_CASE(without_a_home_directory_the_error_says_what_to_set), SUITE_CASE(random_bytes_are_given_once),
           SUITE_CASE(an_unknown_variable_gets_a_warning))
