/* qvtctl completion: prints a script for bash, zsh or fish, made from the tables of commands and flags.
 *
 * bash and zsh share one shell function that finds the candidates. fish gets a list of rules. The scripts run qvtctl
 * to complete the names of silos, actor types and clusters. Any other shell is wrong usage. */
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "qvtctl/cli/command.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/commands/all.h"

/* ---- what all shells need ---- */

/* How long the first word is: "silo" of "silo list". */
static int completion_first_len(const struct command *command)
{
    return (int)strcspn(command->words, " ");
}

/* The second word, or NULL. */
static const char *completion_second(const struct command *command)
{
    const char *space = strchr(command->words, ' ');
    return space != NULL ? space + 1 : NULL;
}

/* Whether the command, given by its index, has the first word of the command before it. Such commands stand
 * together. */
static bool completion_continues(size_t index)
{
    return index > 0 && index < command_count &&
           completion_first_len(commands[index]) == completion_first_len(commands[index - 1]) &&
           strncmp(commands[index]->words, commands[index - 1]->words, (size_t)completion_first_len(commands[index])) ==
               0;
}

/* Whether the command offers a second word for the first word of the command `first`. Callers count up from `first`. */
static bool completion_is_member(size_t first, size_t index)
{
    return (index == first || completion_continues(index)) && completion_second(commands[index]) != NULL;
}

/* Prints the choices of "bash|zsh|fish" with spaces between them, nothing for a text that is no choice. */
static void completion_choices(const char *text)
{
    for (const char *at = text; strchr(text, '|') != NULL && *at != '\0'; at++) {
        putchar(*at == '|' ? ' ' : *at);
    }
}

/* The command that lists what may stand for a word such as "SILO-ID"; NULL: none does. */
static const char *completion_source(const char *text)
{
    static const struct {
        const char *word;
        const char *command;
    } sources[] = {{"SILO-ID", "silo list"},
                   {"TYPE", "versions"},
                   {"ACTOR-TYPE", "versions"},
                   {"CLUSTER", "cluster list"},
                   {"SERVICE", "services"}};

    size_t begin = strspn(text, "["), len = strcspn(text + begin, "]., ");
    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++) {
        if (strlen(sources[i].word) == len && memcmp(sources[i].word, text + begin, len) == 0) {
            return sources[i].command;
        }
    }
    return NULL;
}

/* ---- fish ---- */

/* Ends a line with the description, within single quotes. */
static void fish_describe(const char *text)
{
    fputs(" -d '", stdout);
    for (; *text != '\0'; text++) {
        if (*text == '\'' || *text == '\\') {
            putchar('\\');
        }
        putchar(*text);
    }
    puts("'");
}

/* Begins a rule that applies once the words of the command were typed. For NULL, the rule always applies. */
static void fish_begin(const struct command *command)
{
    fputs("complete -c qvtctl", stdout);
    if (command != NULL) {
        const char *second = completion_second(command);
        printf(" -n '__fish_seen_subcommand_from %.*s%s%s'", completion_first_len(command), command->words,
               second != NULL ? "; and __fish_seen_subcommand_from " : "", second != NULL ? second : "");
    }
}

static void fish_write_choices(const char *text)
{
    const char *source = completion_source(text);
    if (source != NULL) {
        printf(" -a '(qvtctl %s -o name --timeout 1s 2>/dev/null)'", source);
    } else if (strchr(text, '|') != NULL) {
        fputs(" -a '", stdout);
        completion_choices(text);
        fputc('\'', stdout);
    }
}

static void fish_write_flags(const struct command *command, const struct flag *flag)
{
    for (; flag != NULL && flag->name != NULL; flag++) {
        fish_begin(command);
        if (flag->short_name != NULL) {
            printf(" -s %s", flag->short_name + 1);
        }
        printf(" -l %s", flag->name + 2);

        if (flag->value != NULL) {
            fputs(" -x", stdout);
            fish_write_choices(flag->value);
        }
        fish_describe(flag->help);
    }
}

/* The second words are offered until one of them was typed. */
static void fish_write_second_words(size_t first)
{
    int len = completion_first_len(commands[first]);
    for (size_t i = first; completion_is_member(first, i); i++) {
        printf("complete -c qvtctl -n '__fish_seen_subcommand_from %.*s; and not __fish_seen_subcommand_from", len,
               commands[first]->words);
        for (size_t j = first; completion_is_member(first, j); j++) {
            printf(" %s", completion_second(commands[j]));
        }
        printf("' -a %s", completion_second(commands[i]));
        fish_describe(commands[i]->summary);
    }
}

static void completion_write_fish(void)
{
    puts("complete -c qvtctl -f");
    fish_write_flags(NULL, command_shared_flags);

    for (size_t i = 0; i < command_count; i++) {
        const struct command *command = commands[i];
        if (!completion_continues(i)) {
            bool has_more = completion_second(command) != NULL;
            printf("complete -c qvtctl -n __fish_use_subcommand -a %.*s", completion_first_len(command),
                   command->words);
            fish_describe(has_more ? "more commands" : command->summary);
            if (has_more) {
                fish_write_second_words(i);
            }
        }

        if (strchr(command->argument, '|') != NULL || completion_source(command->argument) != NULL) {
            fish_begin(command);
            fish_write_choices(command->argument);
            putchar('\n');
        }

        fish_write_flags(command, command->flags);
        fish_write_flags(command, command_is_list(command) ? command_list_flags : NULL);
    }
}

/* ---- bash and zsh ---- */

/* In the script, `line` has the words before the current one. `skip` is set after a flag that takes a value. `source`
 * is the command that lists more candidates. It gets `shared`: those typed flags that every command has. */
static const char head[] = "#compdef qvtctl\n"
                           "# Sets candidates to what may follow the words, each as WORD:DESCRIPTION.\n"
                           "_qvtctl_candidates() {\n"
                           "    local line='' skip='' word\n"
                           "    candidates=() source='' shared=()\n"
                           "    for word in \"$@\"; do\n"
                           "        if [[ -n $skip ]]; then\n"
                           "            [[ $skip != -* ]] || shared+=(\"$skip\" \"$word\")\n"
                           "            skip='' candidates=() source=''\n"
                           "            continue\n"
                           "        fi\n"
                           "        case $word in\n";
static const char middle[] = "            -*) ;;\n"
                             "            *) line+=\" $word\" ;;\n"
                             "        esac\n"
                             "    done\n"
                             "    [[ -n $skip ]] || case \"$line \" in\n";
static const char tail[] = "    esac\n"
                           "}\n";
static const char bash_tail[] = "_qvtctl() {\n"
                                "    local candidates source shared name begin\n"
                                "    local typed=${COMP_WORDS[COMP_CWORD]}\n"
                                "    _qvtctl_candidates \"${COMP_WORDS[@]:1:COMP_CWORD-1}\"\n"
                                "    mapfile -t COMPREPLY < <(compgen -W \"${candidates[*]%%:*}\" -- \"$typed\")\n"
                                "    [[ -n $source && $typed != -* ]] || return 0\n"
                                "    # bash ends words at colons, and replaces only what stands behind the last one.\n"
                                "    if [[ $COMP_WORDBREAKS = *:* && -n $COMP_LINE ]]; then\n"
                                "        typed=${COMP_LINE:0:COMP_POINT} typed=${typed##* }\n"
                                "    fi\n"
                                "    begin=${typed%\"${typed##*:}\"}\n"
                                "    while IFS= read -r name; do\n"
                                "        [[ $name != \"$typed\"* ]] || COMPREPLY+=(\"$(printf %q "
                                "\"${name#\"$begin\"}\")\")\n"
                                "    done < <(\"${COMP_WORDS[0]}\" $source -o name --timeout 1s \"${shared[@]}\" "
                                "2>/dev/null)\n"
                                "}\n"
                                "complete -F _qvtctl qvtctl\n";
static const char zsh_tail[] = "_qvtctl() {\n"
                               "    local -a candidates shared found\n"
                               "    local source\n"
                               "    _qvtctl_candidates \"${(@)words[2,CURRENT-1]}\"\n"
                               "    candidates=(${candidates:#(|--)help:*}) # the descriptions are help enough\n"
                               "    _describe qvtctl candidates\n"
                               "    if [[ -n $source ]]; then\n"
                               "        found=(\"${(@f)$($words[1] ${=source} -o name --timeout 1s $shared "
                               "2>/dev/null)}\")\n"
                               "        compadd -a found\n"
                               "    fi\n"
                               "}\n"
                               "if [[ $funcstack[1] == _qvtctl ]]; then\n"
                               "    _qvtctl \"$@\"\n"
                               "else\n"
                               "    compdef _qvtctl qvtctl\n"
                               "fi\n";

/* _describe ends the word at a colon that has no backslash. */
static void write_candidate(int len, const char *word, const char *description)
{
    printf("            '%.*s:", len, word);
    for (; *description != '\0'; description++) {
        switch (*description) {
        case '\'': fputs("'\\''", stdout); break;
        case ':': fputs("\\:", stdout); break;
        default: putchar(*description);
        }
    }
    puts("'");
}

static void write_source(const char *text)
{
    const char *source = completion_source(text);
    if (source != NULL) {
        printf(" source='%s'", source);
    }
}

static void write_values(const struct flag *flag)
{
    bool are_shared = flag == command_shared_flags;
    for (; flag != NULL && flag->name != NULL; flag++) {
        if (flag->value == NULL && !are_shared) {
            continue;
        }

        printf("            %s%s%s)", flag->name, flag->short_name != NULL ? "|" : "",
               flag->short_name != NULL ? flag->short_name : "");
        if (flag->value != NULL) {
            /* The command that lists candidates has an --output of its own. */
            printf(" skip=%s candidates=(", are_shared && flag->short_name == NULL ? "$word" : "own");
            completion_choices(flag->value);
            putchar(')');
            write_source(flag->value);
        } else {
            fputs(" shared+=(\"$word\")", stdout);
        }
        puts(" ;;");
    }
}

static void write_names(const struct flag *flag)
{
    for (; flag != NULL && flag->name != NULL; flag++) {
        write_candidate((int)strlen(flag->name), flag->name, flag->help);
    }
}

static void write_first_words(void)
{
    puts("        ' ') candidates=(");
    for (size_t i = 0; i < command_count; i++) {
        if (!completion_continues(i)) {
            write_candidate(completion_first_len(commands[i]), commands[i]->words,
                            completion_second(commands[i]) != NULL ? "more commands" : commands[i]->summary);
        }
    }
    puts("            help:\n        ) ;;");
}

static void write_second_words(size_t first)
{
    printf("        ' %.*s ') candidates=(\n", completion_first_len(commands[first]), commands[first]->words);
    for (size_t i = first; completion_is_member(first, i); i++) {
        const char *second = completion_second(commands[i]);
        write_candidate((int)strlen(second), second, commands[i]->summary);
    }
    puts("        ) ;;");
}

static void write_script(void)
{
    fputs(head, stdout);
    write_values(command_shared_flags);
    write_values(command_list_flags);
    for (size_t i = 0; i < command_count; i++) {
        write_values(commands[i]->flags);
    }

    fputs(middle, stdout);
    write_first_words();
    for (size_t i = 0; i < command_count; i++) {
        if (completion_second(commands[i]) != NULL && !completion_continues(i)) {
            write_second_words(i);
        }

        printf("        ' %s '*)", commands[i]->words);
        write_source(commands[i]->argument);
        fputs(" candidates=(", stdout);
        completion_choices(commands[i]->argument);
        putchar('\n');

        write_names(commands[i]->flags);
        if (command_is_list(commands[i])) {
            write_names(command_list_flags);
        }
        write_names(command_shared_flags);
        puts("            --help:\n        ) ;;");
    }

    fputs(tail, stdout);
}

/* ---- the command ---- */

static enum exit_code run(const struct invocation *invocation)
{
    const char *shell = invocation->argument;
    if (invocation->settings->json) {
        return report(EXIT_USAGE, "completion: the output is a script for the shell, which has no JSON form");
    }

    if (strcmp(shell, "fish") == 0) {
        completion_write_fish();
    } else if (strcmp(shell, "bash") == 0 || strcmp(shell, "zsh") == 0) {
        write_script();
        fputs(shell[0] == 'b' ? bash_tail : zsh_tail, stdout);
    } else {
        return report(EXIT_USAGE, "completion: '%s' is not one of bash, zsh, fish", UTF8_SHORT_TEXT(shell));
    }
    return EXIT_DONE;
}

const struct command command_completion = {
    .words = "completion",
    .argument = "bash|zsh|fish",
    .summary = "Print a script that makes your shell complete qvtctl commands",
    .details = "bash: eval \"$(qvtctl completion bash)\" in ~/.bashrc\n"
               "zsh:  qvtctl completion zsh >\"${fpath[1]}/_qvtctl\"\n"
               "fish: qvtctl completion fish >~/.config/fish/completions/qvtctl.fish\n",
    .run = run,
};
