/* How HAProxy's templates are expanded, and that they fit the code that prints them. */
#include "qvtctl/proxy/haproxy/template.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "qvtctl/proxy/haproxy/config.h"
#include "qvtctl/proxy/haproxy/templates/embedded.h"
#include "tests/support/suite.h"

/* ---- the format ---- */

static void expand_piece(struct buf *out, const char *text, const char *piece)
{
    struct template_values values = {.first = NULL};
    template_set(&values, "MAP", "/a.map");
    template_set(&values, "ODD", "@MAP@ %s @NONE\n## no note");
    template_set(&values, "NOT_GIVEN", NULL);

    template_expand(out, template_find_piece(qvt_slice_text(text), piece), &values);
    template_values_deinit(&values);
}

static void piece_is_printed_without_notes_and_with_its_values(void)
{
    static const struct {
        const char *rule, *text, *printed;
    } rows[] = {
        {"each placeholder is replaced", "## [a]\nmap(@MAP@)@MAP@@MAP@\n", "map(/a.map)/a.map/a.map\n"},
        {"a value is not expanded again", "## [a]\n@ODD@\n", "@MAP@ %s @NONE\n## no note\n"},
        {"an @ before no letter is text", "## [a]\nunix@@MAP@ fd@3 %s @", "unix@/a.map fd@3 %s @"},
        {"notes are dropped", "## [a]\n## @NONE@\nx\n--- @NONE@\ny\n", "x\ny\n"},
        {"comments stay", "## [a]\n# x\n-- y\n", "# x\n-- y\n"},
        {"only the last empty lines are dropped", "## [a]\n\nx\n\ny\n\n## note\n\n## [b]\nz\n", "\nx\n\ny\n"},
        {"the whole name must match", "## [ab]\nx\n## [a]\ny\n", "y\n"},
    };

    FOR_EACH_ROW(i, rows) {
        struct buf out = BUF_INIT;
        suite_label_row(rows[i].rule);

        expand_piece(&out, rows[i].text, "a");

        EXPECT_SLICE(buf_slice(&out), rows[i].printed);
        buf_deinit(&out);
    }
}

/* Expands the piece `a` in a child process. Returns the child's wait status, and copies its error message. */
static int expand_in_child(const char *text, char *message, int size)
{
    FILE *errors = tmpfile();
    CU_ASSERT_PTR_NOT_NULL_FATAL(errors);
    (void)fflush(NULL);

    const pid_t child = fork();
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)signal(SIGABRT, SIG_DFL);
        (void)dup2(fileno(errors), STDERR_FILENO);
        expand_piece(&(struct buf)BUF_INIT, text, "a");
        _exit(0);
    }

    int status = 0;
    EXPECT_EQUAL(waitpid(child, &status, 0), child);
    rewind(errors);
    CU_ASSERT_PTR_NOT_NULL(fgets(message, size, errors));
    (void)fclose(errors);
    return status;
}

#define FAULT(text) "qvtctl: a bug in HAProxy's templates: " text "\n"

static void faulty_template_aborts_and_names_the_fault(void)
{
    static const struct {
        const char *text, *message;
    } rows[] = {
        {"## [a]\n@NONE@\n", FAULT("this placeholder has no value: NONE")},
        {"## [a]\n@map@\n", FAULT("this placeholder has no value: map")},
        {"## [a]\n@NOT_GIVEN@\n", FAULT("this placeholder has no value: NOT_GIVEN")},
        {"## [a]\nx @MAP\n@MAP@\n", FAULT("a placeholder in this line lacks its closing @: x @MAP")},
        {"## [b]\nx\n", FAULT("no piece has this name: a")},
        {"## [a]\nx\n## [a]\ny\n", FAULT("several pieces have this name: a")},
    };

    FOR_EACH_ROW(i, rows) {
        char message[200] = "";

        const int status = expand_in_child(rows[i].text, message, sizeof message);

        CU_ASSERT(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
        EXPECT_TEXT(message, rows[i].message);
    }
}

/* ---- the real templates ---- */

static struct haproxy_config config_without_flags(void)
{
    return (struct haproxy_config){.actor_type = "Order",
                                   .backend = "qvt.Order",
                                   .socket = "/folder/admin.sock",
                                   .folder = "/folder",
                                   .listen = ":8000",
                                   .check_host = "localhost",
                                   .server_options = ""};
}

static bool toss_coin(uint64_t *seed)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return *seed >> 63 != 0;
}

/* Each flag that a condition in config.c reads is given or left out by chance. */
static struct haproxy_config config_with_random_flags(uint64_t *seed)
{
    static char fallback[] = "shop:8080", listen_options[] = "ssl";
    struct haproxy_config config = config_without_flags();

    config.is_run = toss_coin(seed);
    config.is_grpc = toss_coin(seed);
    config.has_pins = toss_coin(seed);
    config.by_client_address = toss_coin(seed);
    config.path_segment = toss_coin(seed) ? 2 : 0;
    config.max_connections = toss_coin(seed) ? 100 : 0;
    config.header = toss_coin(seed) ? "actor" : NULL;
    config.query = toss_coin(seed) ? "room" : NULL;
    config.cookie = toss_coin(seed) ? "visitor" : NULL;
    config.pin_cookie = toss_coin(seed) ? "JSESSIONID" : NULL;
    config.check_path = toss_coin(seed) ? "/health" : NULL;
    config.fallback = toss_coin(seed) ? fallback : NULL;
    config.listen_options = toss_coin(seed) ? listen_options : NULL;
    config.server_options = toss_coin(seed) ? "ssl" : "";
    config.status_listen = toss_coin(seed) ? ":8404" : NULL;
    config.access_log = toss_coin(seed) ? "-" : NULL;

    haproxy_config_choose_pin_carriers(&config);
    return config;
}

/* Returns the configurations one after the other. The caller frees the text. */
static char *print_configs(const struct haproxy_config *configs, size_t count)
{
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);
    CU_ASSERT_PTR_NOT_NULL_FATAL(out);

    for (size_t i = 0; i < count; i++) {
        haproxy_config_print(out, &configs[i], qvt_slice_text(""));
    }
    EXPECT_EQUAL(fclose(out), 0);
    return text;
}

/* Expects each part of the line that is no placeholder. The line is cut up. */
static void expect_line_in(const char *printed, char *line)
{
    char *rest;
    for (const char *part = strtok_r(line, "@", &rest); part != NULL; part = strtok_r(NULL, "@", &rest)) {
        const bool is_placeholder = part[strspn(part, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")] == '\0';
        if (!is_placeholder && strstr(printed, part) == NULL) {
            printf("\nNo flags of config_with_random_flags print this text: %s\n", part);
            CU_FAIL("a line of the templates is never printed");
        }
    }
}

/* A missing piece or a placeholder without a value would abort this test. */
static void each_line_of_the_templates_is_printed_for_some_flags(void)
{
    enum { CONFIGS = 200 };
    static struct haproxy_config configs[CONFIGS];
    uint64_t seed = suite_seed();
    for (size_t i = 0; i < CONFIGS; i++) {
        configs[i] = config_with_random_flags(&seed);
    }

    char *printed = print_configs(configs, CONFIGS);

    struct buf rules = BUF_INIT;
    char *rest;
    EXPECT_EQUAL_FATAL(buf_append(&rules, haproxy_rules, haproxy_rules_len), QVT_OK);
    EXPECT_EQUAL_FATAL(buf_append_byte(&rules, '\0'), QVT_OK);
    for (char *line = strtok_r((char *)rules.data, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
        if (strncmp(line, "##", 2) != 0) {
            expect_line_in(printed, line);
        }
    }

    buf_deinit(&rules);
    free(printed);
}

/* qvtctl can make that socket only if /proc is there. */
static void second_frontend_binds_a_file_if_it_inherits_no_socket(void)
{
    struct haproxy_config config = config_without_flags();
    config.is_run = true;

    char *printed = print_configs(&config, 1);

    CU_ASSERT_PTR_NOT_NULL(strstr(printed, "listen qvt.Order:again\n    bind unix@/folder/again.sock\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(printed, "    server qvt:next1 unix@/folder/again.sock no-ssl "));
    free(printed);
}

SUITE_MAIN("proxy/haproxy_templates", SUITE_CASE(piece_is_printed_without_notes_and_with_its_values),
           SUITE_CASE(faulty_template_aborts_and_names_the_fault),
           SUITE_CASE(each_line_of_the_templates_is_printed_for_some_flags),
           SUITE_CASE(second_frontend_binds_a_file_if_it_inherits_no_socket))
