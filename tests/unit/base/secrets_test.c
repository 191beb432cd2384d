#include "base/secrets.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "base/log.h"
#include "qvt/error.h"
#include "tests/support/suite.h"

#define SECRET "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e7abcd"
#define TOKEN "qvt_0123456789abcdef_" SECRET

static void masked(const char *text, const char *expected)
{
    char copy[512];
    snprintf(copy, sizeof(copy), "%s", text);
    secrets_mask(copy);
    EXPECT_TEXT(copy, expected);
}

static void a_token_keeps_its_public_id(void)
{
    masked("cannot read " TOKEN ": no such file", "cannot read qvt_0123456789abcdef_***: no such file");
    masked("\"" TOKEN "\" and " TOKEN, "\"qvt_0123456789abcdef_***\" and qvt_0123456789abcdef_***");
    masked("qvt_0123456789abcdef_5", "qvt_0123456789abcdef_*");
    masked("qvt_0123456789abcdef_", "qvt_0123456789abcdef_");
}

static void a_url_keeps_its_user(void)
{
    masked("\"redis://me:hunter2@host:6379/0\" is wrong", "\"redis://me:***@host:6379/0\" is wrong");
    masked("redis+sentinel://:a@b:c@host", "redis+sentinel://:***@host");
    masked("https://hunter2@host", "https://***@host");
    masked("redis://host, asked by me@home", "redis://host, asked by me@home");
}

static void a_private_key_is_cut_off(void)
{
    masked("TLS key -----BEGIN PRIVATE KEY-----\nMIIEvQ", "TLS key -----BEGIN PRIVATE KEY-----***");
}

static void other_texts_stay_as_they_are(void)
{
    static const char *const TEXTS[] = {"",
                                        "qvt_",
                                        "silo qvt_orders_1 is unknown",
                                        "qvt_0123456789abcdef",
                                        "a:b@c",
                                        "spiffe://test/orders",
                                        "a cluster named qvt_0123456789abcdef0_1"};
    FOR_EACH_ROW(i, TEXTS) {
        suite_label_row(TEXTS[i]);
        masked(TEXTS[i], TEXTS[i]);
    }
}

static void keep_line(void *data, enum log_level level, qvt_slice line)
{
    (void)level;
    snprintf(data, 512, "%.*s", (int)line.len, (const char *)line.data);
}

static void errors_and_logs_are_masked(void)
{
    qvt_error error;
    char line[512] = "";
    const struct log log = {LOG_DEBUG, LOG_TEXT, keep_line, line, NULL};
    (void)qvt_error_set(&error, QVT_NOT_FOUND, NULL, "no cluster %s", TOKEN);
    EXPECT_TEXT(error.message, "no cluster qvt_0123456789abcdef_***");
    log_write(&log, LOG_INFO, "call refused", log_text("cluster", TOKEN));
    EXPECT_TEXT(line, "level=info event=\"call refused\" cluster=qvt_0123456789abcdef_***");
}

static void wiped_memory_holds_nothing(void)
{
    static const char ZEROS[8];
    char memory[] = "xhunter2x";
    secrets_wipe(memory + 1, 7);
    EXPECT_EQUAL(memcmp(memory + 1, ZEROS, 7), 0);
    EXPECT_EQUAL(memory[0], 'x');
    EXPECT_EQUAL(memory[8], 'x');
    secrets_wipe(NULL, 0);
}

SUITE_MAIN("base/secrets", SUITE_CASE(a_token_keeps_its_public_id), SUITE_CASE(a_url_keeps_its_user),
           SUITE_CASE(a_private_key_is_cut_off), SUITE_CASE(other_texts_stay_as_they_are),
           SUITE_CASE(errors_and_logs_are_masked), SUITE_CASE(wiped_memory_holds_nothing))
