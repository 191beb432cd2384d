#include "server/store/redis/errors.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static const char SCRIPT[] = "local now = 0\n"
                             "local scores = redis.call('ZMSCORE', leases, '')\n"
                             "redis.call(command, key)\n";

static struct {
    struct log log;
    struct redis_error_log errors;
    struct redis_error_origin origin;
    char line[2048]; /* the last one */
    unsigned lines;
    char words[512];
    char refusal[STORE_REFUSAL_MAX];
} scene;

static void keep_line(void *data, enum log_level level, qvt_slice line)
{
    (void)data;
    (void)level;
    (void)snprintf(scene.line, sizeof scene.line, "%.*s", (int)line.len, (const char *)line.data);
    scene.lines++;
}

static void begin_scene(const char *command)
{
    static const struct redis_address address = {"redis.test", 6379};
    memset(&scene, 0, sizeof scene);
    scene.log = (struct log){.level = LOG_INFO, .sink = keep_line};
    scene.errors.log = &scene.log;
    scene.origin = (struct redis_error_origin){"clusters", &address, command, qvt_slice_text(SCRIPT), "", false};
}

/* Returns whether the error got a line. */
static bool receive(const char *words, uint64_t now_ms)
{
    struct redis_error error;
    const unsigned before = scene.lines;
    (void)snprintf(scene.words, sizeof scene.words, "%s", words);
    redisReply reply = {.type = REDIS_REPLY_ERROR, .str = scene.words, .len = strlen(scene.words)};

    redis_error_read(&error, &reply, &scene.origin);
    redis_error_describe(&error, scene.refusal);
    (void)redis_error_log_write(&scene.errors, &error, now_ms);
    return scene.lines > before;
}

static void a_repeated_error_is_logged_later_with_its_count(void)
{
    begin_scene("SET");
    CU_ASSERT_TRUE(receive("OOM full", 0));
    CU_ASSERT_FALSE(receive("OOM full", 1));
    CU_ASSERT_FALSE(receive("OOM full", REDIS_ERROR_REPEAT_MS - 1));
    CU_ASSERT_TRUE(receive("OOM full", REDIS_ERROR_REPEAT_MS));
    EXPECT_TEXT(scene.line, "level=warn event=\"redis answers with an error\" connection=clusters host=redis.test "
                            "port=6379 command=SET why=\"OOM full\" others=2");
}

static void a_frequent_error_hides_no_other(void)
{
    begin_scene("SET");
    for (unsigned i = 0; i < 1000; i++) {
        (void)receive("OOM full", 0);
    }
    CU_ASSERT_TRUE(receive("MISCONF no disk", 0));
    scene.origin.command = "SADD";
    CU_ASSERT_TRUE(receive("OOM full", 0));
    EXPECT_EQUAL(scene.lines, 3);
}

static void a_flood_of_different_errors_is_limited_too(void)
{
    char words[32];
    begin_scene("SET");
    for (unsigned i = 0; i < 1000; i++) {
        (void)snprintf(words, sizeof words, "ERR number %u", i);
        (void)receive(words, 0);
    }
    EXPECT_EQUAL(scene.lines, REDIS_ERRORS_KEPT + 1);
    CU_ASSERT_TRUE(receive("ERR late", 1000));
    CU_ASSERT_FALSE(receive("ERR number 0", 2000));

    CU_ASSERT_TRUE(receive("ERR first with room", REDIS_ERROR_REPEAT_MS));
    CU_ASSERT_TRUE(receive("ERR second with room", REDIS_ERROR_REPEAT_MS));
}

static void an_error_that_the_tracker_handles_is_no_warning(void)
{
    begin_scene("EVALSHA");
    CU_ASSERT_FALSE(receive("NOSCRIPT No matching script. Please use EVAL.", 0));
    CU_ASSERT_FALSE(receive("MOVED 3999 10.0.0.7:6379", 0));
    EXPECT_TEXT(scene.refusal, "");

    scene.origin.is_optional = true;
    CU_ASSERT_FALSE(receive("ERR unknown command 'CONFIG'", 0));
    CU_ASSERT_TRUE(receive("LOADING Redis is loading the dataset in memory", 0));
}

static void the_command_inside_the_script_is_named(void)
{
    static const char *const unknown[] = {
        "ERR Unknown Redis command called from script script: f486, on @user_script:2.",
        "ERR Error running script (call to f_f486): @user_script:2: @user_script: 2: Unknown Redis command called from "
        "Lua script",
    };
    begin_scene("EVALSHA");
    FOR_EACH_ROW(i, unknown) {
        suite_label_row(unknown[i]);
        (void)receive(unknown[i], 0);
        EXPECT_TEXT(scene.refusal,
                    "Redis refuses ZMSCORE: unknown command; qvtd needs Redis 6.2 or newer, with no command renamed");
    }

    static const char *const without_name[] = {"ERR on @user_script:3.", "ERR on @user_script:0.",
                                               "ERR on @user_script:99.", "ERR on @user_script:"};
    FOR_EACH_ROW(i, without_name) {
        suite_label_row(without_name[i]);
        (void)receive(without_name[i], 0);
        EXPECT_TEXT(scene.refusal, "Redis refuses EVALSHA: the log of qvtd has its words");
    }
}

static void a_refusal_does_not_quote_the_error_text_of_redis(void)
{
    begin_scene("XREAD");
    (void)receive("NOPERM User alice has no permissions to access the '{qvt:blue}:changes' key", 0);
    EXPECT_TEXT(scene.refusal, "Redis refuses XREAD: the ACL of qvtd's user lacks a right (NOPERM)");
}

static void arguments_and_passwords_are_cut_off(void)
{
    begin_scene("HSET");
    (void)receive("ERR unknown command 'HSET', with args beginning with: 'key' 'stored data' ", 0);
    EXPECT_TEXT(scene.words, "ERR unknown command 'HSET'");

    scene.origin.password = "hunter2-and-more";
    (void)receive("ERR hunter2-and is not the password", 0);
    EXPECT_TEXT(scene.words, "ERR ");
    CU_ASSERT_PTR_NULL(strstr(scene.line, "hunter2"));
}

static void control_bytes_are_escaped(void)
{
    begin_scene("SET");
    (void)receive("ERR \x1b[2J\xff\"", 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(scene.line, "why=\"ERR \\x1b[2J\\xff\\\"\""));
}

SUITE_MAIN("server/store/redis/errors", SUITE_CASE(a_repeated_error_is_logged_later_with_its_count),
           SUITE_CASE(a_frequent_error_hides_no_other), SUITE_CASE(a_flood_of_different_errors_is_limited_too),
           SUITE_CASE(an_error_that_the_tracker_handles_is_no_warning),
           SUITE_CASE(the_command_inside_the_script_is_named),
           SUITE_CASE(a_refusal_does_not_quote_the_error_text_of_redis),
           SUITE_CASE(arguments_and_passwords_are_cut_off), SUITE_CASE(control_bytes_are_escaped))
