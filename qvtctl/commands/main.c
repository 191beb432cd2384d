/* qvtctl: the command line of the version tracker.
 *
 * main finds the command by its first words, reads the environment, and parses the flags into the command's request.
 * Then it runs the command. Most commands have no function of their own, and ask.c sends their request. Wrong usage
 * ends with the exit code 2 before anything is sent. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/environment.h"
#include "base/mistyped_variables.h"
#include "base/utf8.h"
#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/command.h"
#include "qvtctl/cli/output/json.h"
#include "qvtctl/cli/output/output.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/output/table.h"
#include "qvtctl/cli/own_advice.h"
#include "qvtctl/cli/request.h"
#include "qvtctl/cli/switch_words.h"
#include "qvtctl/cli/typed_command.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/commands/help.h"
#include "rules/cluster_name.h"
#include "rules/validate.h"

/* ---- the environment ---- */

static void warn_of_unknown(void)
{
    qvt_slice name;
    for (size_t cursor = 0; mistyped_variables_next(&cursor, &name);) {
        report_notice("warning: unknown variable %s is ignored", UTF8_SHORT(name));
    }
}

/* Reads the environment variables into the settings, which borrow from `environment`. Prints a warning for each unknown
 * variable whose name resembles one of qvtctl's. Fails with INVALID_ARGUMENT. */
static qvt_status variables_read(struct environment *environment, struct settings *settings, qvt_error *error)
{
    warn_of_unknown();
    QVT_TRY(environment_read(environment, error));

    settings->environment = environment;
    if (environment->endpoints != NULL) {
        settings->endpoints = environment->endpoints;
    }
    settings->tls = environment->tls;
    settings->tls_ca = environment->tls_ca;
    settings->tls_cert = environment->tls_cert;
    settings->tls_key = environment->tls_key;
    settings->tls_server_name = environment->tls_server_name;
    return QVT_OK;
}

/* ---- the command line ---- */

/* Returns the command that the first words name, or NULL. *taken is the number of these words. */
static const struct command *find_command(char *const *words, size_t count, size_t *taken)
{
    for (size_t i = 0; i < command_count; i++) {
        char name[64];
        *taken = strchr(commands[i]->words, ' ') != NULL ? 2 : 1;
        if (count >= *taken) {
            snprintf(name, sizeof name, "%s%s%s", words[0], *taken == 2 ? " " : "", *taken == 2 ? words[1] : "");
            if (strcmp(name, commands[i]->words) == 0) {
                return commands[i];
            }
        }
    }
    return NULL;
}

/* Says what is wrong with words that name no command. A first word such as "silo" needs another one after it. `second`
 * is NULL if nothing else was typed. */
static void describe_unknown_command(const char *first, const char *second, char out[512])
{
    /* `promote` of Argo Rollouts does the work of three commands. */
    static const char other_ways[] =
        " 'rollout resume' ends a pause, and 'rollout advance' begins the next step at once";
    const struct command *nearest = nearest_command(first, second);
    if (nearest != NULL) {
        snprintf(out, 512, "unknown command '%s%s%s'; did you mean '%s'?%s", UTF8_SHORT_TEXT(first),
                 second != NULL ? " " : "", second != NULL ? UTF8_SHORT_TEXT(second) : "", nearest->words,
                 nearest == &command_rollout_approve ? other_ways : "");
        return;
    }

    int len = snprintf(out, 512, "'%s' must be followed by one of:", UTF8_SHORT_TEXT(first)), none = len;
    for (size_t i = 0; i < command_count; i++) {
        if (help_is_in_group(commands[i], first) && len < 400) {
            len += snprintf(out + len, 512 - (size_t)len, "%s", strchr(commands[i]->words, ' '));
        }
    }
    if (len == none) {
        snprintf(out, 512, "unknown command '%s'", UTF8_SHORT_TEXT(first));
    }
}

/* Reads --output into the settings and the view of tables. False: there is no such kind of output. */
static bool read_output(struct settings *settings, struct table_view *view)
{
    const char *output = settings->output;
    bool is_yaml = strcmp(output, "yaml") == 0;
    settings->json = is_yaml || strcmp(output, "json") == 0;
    *view = (struct table_view){strcmp(output, "wide") == 0, strcmp(output, "name") == 0, settings->sort_by};

    if (is_yaml) {
        json_output_as_yaml();
    }
    return settings->json || view->is_wide || view->has_names_only || strcmp(output, "table") == 0;
}

/* NULL: the flags go together. */
static const char *find_conflict(const struct command *command, const struct settings *settings,
                                 const struct table_view *view)
{
    if (view->has_names_only && !command_is_list(command)) {
        return "--output name is for lists";
    }
    if (settings->sort_by != NULL && settings->json) {
        return "--sort-by sorts tables, not JSON or YAML";
    }
    if (settings->watch && command == &command_find) {
        return "find has no --watch: each find counts as a caller's, and the silos would seem to be needed";
    }
    if (settings->watch && settings->fail_empty) {
        return "--watch does not end by itself, so --fail-empty cannot be met";
    }
    return NULL;
}

/* Parses the command line, and fills the invocation. Returns what is wrong, or NULL if the command can run. */
static const char *find_fault(struct invocation *invocation, struct flag_parse *parse)
{
    const struct command *command = invocation->command;
    size_t taken;

    /* Until the command is found, nobody knows which of its own flags take a value. */
    if (find_command(parse->arguments, parse->argument_count, &taken) != command) {
        return "write the flags of a command after its words";
    }
    if (parse->wants_help) {
        return NULL;
    }

    invocation->argument = parse->argument_count > taken ? parse->arguments[taken] : NULL;
    if (invocation->argument == NULL && command->argument[0] != '\0' && command->argument[0] != '[') {
        (void)flags_fail(parse, "an argument is missing: %s", command->argument);
        return parse->error;
    }

    invocation->program = parse->program;
    if (command->takes_program && (parse->program == NULL || parse->program[0] == NULL)) {
        return "write -- and then the program, behind all flags";
    }

    invocation->arguments = parse->arguments + taken;
    invocation->argument_count = parse->argument_count - taken;
    if (!command->takes_more && invocation->argument_count > (command->argument[0] != '\0' ? 1 : 0)) {
        return "too many arguments";
    }
    return NULL;
}

/* The method of `silo ready` is not marked as a read, but its user only asks a question. */
static bool is_write(const struct command *command)
{
    const qvt_rpc_method *method = command->rpc.method;
    const bool has_side_effects = method != NULL && method->idempotency != QVT_RPC_NO_SIDE_EFFECTS;
    return command->writes || (has_side_effects && command != &command_silo_ready);
}

/* An empty --cluster means "default". If $QVT_CLUSTER names another cluster, a write would change the wrong one. */
static bool refuses_empty_cluster(const struct invocation *invocation)
{
    const char *variable = invocation->settings->environment->cluster;
    const bool names_another = variable != NULL && strcmp(variable, CLUSTER_NAME_DEFAULT) != 0;
    return invocation->command->refuses_empty_names || (is_write(invocation->command) && names_another);
}

/* Finds a name that a script has lost, because its variable is not set. NULL: there is none. */
static const char *find_lost_name(const struct invocation *invocation, const struct flag_parse *parse)
{
    const bool has_empty_cluster = flags_is_given(parse, "--cluster") && invocation->settings->cluster[0] == '\0';
    if (has_empty_cluster && refuses_empty_cluster(invocation)) {
        return "--cluster is empty; name a cluster, or leave the flag out";
    }
    if (!invocation->command->refuses_empty_names) {
        return NULL;
    }

    bool is_optional = invocation->command->argument[0] == '[';
    if (is_optional && invocation->argument != NULL && invocation->argument[0] == '\0') {
        return "the argument is empty; leave it out for the cluster's default";
    }
    return NULL;
}

/* The flag comes first, and then the variable. But a command whose argument is a cluster works only on that one. */
static void choose_cluster(const struct command *command, const struct flag_parse *parse, struct settings *settings)
{
    bool is_argument = command->argument_field != NULL && strcmp(command->argument_field, "cluster") == 0;
    if (!flags_is_given(parse, "--cluster") && !is_argument && settings->environment->cluster != NULL) {
        settings->cluster = settings->environment->cluster;
    }
}

/* An earlier version accepted names with blanks or quotes at their ends, so this is only a warning. */
static void warn_of_odd_ends(const struct invocation *invocation)
{
    qvt_error error;
    for (size_t i = 0; i < invocation->argument_count; i++) {
        if (validate_bare(qvt_slice_text(invocation->arguments[i]), "", &error) != QVT_OK) {
            report_notice("warning: %s", error.message);
        }
    }
}

/* Whether an argument may well be a number, as in `floor set Order --yes 0`. Such a number follows at most one name. */
static bool expects_number(const struct invocation *invocation)
{
    static const char *const numeric[] = {"NUMBER", "VERSION", "BUILD", "TYPE ID"};
    for (size_t i = 0; i < sizeof numeric / sizeof numeric[0]; i++) {
        if (strstr(invocation->command->argument, numeric[i]) != NULL) {
            return invocation->argument_count <= 2;
        }
    }
    return false;
}

static enum exit_code usage_error(const char *words, const char *error)
{
    return report(EXIT_USAGE, "%s (" PROGRAM "%s%s --help)", error, words[0] != '\0' ? " " : "", words);
}

static enum exit_code run_command(const struct command *command, struct settings *settings, struct arena *memory,
                                  int argc, char **argv)
{
    const ProtobufCMessageDescriptor *type = command->rpc.request;
    struct invocation invocation = {
        .command = command,
        .settings = settings,
        .memory = memory,
        .options = command_alloc(memory, command->options_size),
    };
    if (type != NULL) {
        invocation.request = request_new_message(memory, type);
    }

    struct flag_parse parse = {
        .memory = memory,
        .request = invocation.request,
        .tables = {{command->flags, invocation.options},
                   {command_is_list(command) ? command_list_flags : NULL, settings},
                   {command_shared_flags, settings}},
        .arguments = command_alloc(memory, (size_t)argc * sizeof(char *)),
        .takes_program = command->takes_program,
    };
    struct table_view view;

    const bool is_parsed = flags_parse(&parse, argc, argv);
    const char *fault = is_parsed ? find_fault(&invocation, &parse) : parse.error;
    typed_command_begin(&parse);
    EXIT_TRY(switch_words_check(&parse, is_parsed, fault == NULL && expects_number(&invocation)));
    if (fault != NULL) {
        if (parse.says_values) {
            return report(EXIT_USAGE, "%s", fault);
        }
        return usage_error(command->words, fault);
    }
    if (parse.wants_help) {
        help_one(command);
        return EXIT_DONE;
    }

    if (!read_output(settings, &view)) {
        return usage_error(command->words, "--output is table, wide, name, json or yaml");
    }
    fault = find_conflict(command, settings, &view);
    if (fault == NULL) {
        fault = find_lost_name(&invocation, &parse);
    }
    if (fault != NULL) {
        return usage_error(command->words, fault);
    }

    (void)table_set_view(view);
    choose_cluster(command, &parse, settings);
    settings->has_endpoints = flags_is_given(&parse, "--endpoint") || settings->environment->endpoints != NULL;
    settings->has_timeout = flags_is_given(&parse, "--timeout");
    warn_of_odd_ends(&invocation);

    if (type != NULL && protobuf_c_message_descriptor_get_field_by_name(type, "cluster") != NULL) {
        *(char **)request_field(memory, invocation.request, "cluster").member = settings->cluster;
    }
    if (command->argument_field != NULL && invocation.argument != NULL) {
        *(char **)request_field(memory, invocation.request, command->argument_field).member = invocation.argument;
    }

    own_advice_begin(&invocation);
    if (command->run != NULL) {
        return command->run(&invocation);
    }
    return ask(settings, &command->rpc, invocation.request);
}

enum { WORDS_MAX = 3 }; /* help silo list */

/* The first words that are neither flags nor their values. Only the shared flags may stand before the command. */
static size_t collect_words(char *words[WORDS_MAX], bool *wants_help, int argc, char **argv)
{
    size_t count = 0;
    for (int i = 0; i < argc && count < WORDS_MAX; i++) {
        const struct flag *flag = flags_find(command_shared_flags, argv[i], strlen(argv[i]));
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            *wants_help = true;
        } else if (flag != NULL && flag->value != NULL) {
            i++;
        } else if (argv[i][0] != '-') {
            words[count++] = argv[i];
        }
    }
    return count;
}

static bool wants_version(char *const words[2], int argc, char **argv)
{
    if (words[0] == NULL) {
        return argc == 1 && strcmp(argv[0], "--version") == 0;
    }
    return words[1] == NULL && strcmp(words[0], "version") == 0;
}

/* In `qvtctl --tls true status`, the word after the switch stands where the command should be. */
static enum exit_code check_shared_switches(struct arena *memory, int argc, char **argv)
{
    struct settings unused = {0};
    struct flag_parse parse = {
        .memory = memory,
        .tables = {{command_shared_flags, &unused}},
        .arguments = command_alloc(memory, (size_t)argc * sizeof(char *)),
    };

    const bool is_parsed = flags_parse(&parse, argc, argv);
    typed_command_begin(&parse);
    return switch_words_check(&parse, is_parsed, false);
}

/* Handles a command line without a command: prints the help or the version, or reports wrong usage. words: what
 * stands where the command should be, padded with NULL. */
static enum exit_code run_without_command(struct arena *memory, char *const words[2], int argc, char **argv)
{
    char text[512];
    if (wants_version(words, argc, argv)) {
        puts(PROGRAM " " QVT_VERSION);
        return EXIT_DONE;
    }

    if (words[0] == NULL && argc > 0) {
        return usage_error("", "a command is missing");
    }
    if (words[0] == NULL) {
        help_all();
        return EXIT_DONE;
    }
    if (words[1] == NULL && help_group(words[0])) {
        return EXIT_DONE;
    }

    EXIT_TRY(check_shared_switches(memory, argc, argv));
    describe_unknown_command(words[0], words[1], text);
    return usage_error("", text);
}

/* `help`, `help silo` or `help silo list`; the same with --help behind them */
static enum exit_code help(char *const *words, size_t count)
{
    size_t taken;
    char text[512];
    const struct command *command = find_command(words, count, &taken);
    if (command != NULL) {
        help_one(command);
    } else if (count == 0) {
        help_all();
    } else if (!help_group(words[0])) {
        describe_unknown_command(words[0], count > 1 ? words[1] : NULL, text);
        return usage_error("", text);
    }
    return EXIT_DONE;
}

static enum exit_code run(struct arena *memory, int argc, char **argv)
{
    char default_endpoint[] = "127.0.0.1:7070", default_cluster[] = "", default_output[] = "table";
    Google__Protobuf__Duration timeout = GOOGLE__PROTOBUF__DURATION__INIT;
    struct settings settings = {
        .endpoints = default_endpoint,
        .cluster = default_cluster,
        .output = default_output,
        .timeout = &timeout,
    };

    char *words[WORDS_MAX] = {NULL};
    bool wants_help = false;
    size_t taken, count = collect_words(words, &wants_help, argc, argv);
    const struct command *command = find_command(words, count, &taken);
    timeout.seconds = 5;

    if (command != NULL) {
        struct environment environment;
        qvt_error error;
        if (variables_read(&environment, &settings, &error) != QVT_OK) {
            return usage_error(command->words, error.message);
        }
        enum exit_code code = run_command(command, &settings, memory, argc, argv);
        environment_free(&environment);
        return code;
    }

    if (count > 0 && strcmp(words[0], "help") == 0) {
        return help(words + 1, count - 1);
    }
    if (wants_help) {
        return help(words, count);
    }
    return run_without_command(memory, words, argc, argv);
}

int main(int argc, char **argv)
{
    struct arena memory;
    arena_init(&memory, SIZE_MAX);
    descriptors_reserve_stderr();
    output_begin();
    enum exit_code code = run(&memory, argc - 1, argv + 1);
    arena_deinit(&memory);
    return (int)output_end(code);
}
