#include <stdio.h>
#include <string.h>

#include "client/cli/completion.h"

/* Ends a line with the description, within single quotes. */
static void describe(const char *text)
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

/* Begins a line that holds once the words of the command were typed; NULL: always. */
static void begin(const struct command *command)
{
    fputs("complete -c qvtctl", stdout);
    if (command != NULL) {
        const char *second = completion_second(command);
        printf(" -n '__fish_seen_subcommand_from %.*s%s%s'", completion_first_len(command), command->words,
               second != NULL ? "; and __fish_seen_subcommand_from " : "", second != NULL ? second : "");
    }
}

static void write_choices(const char *text)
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

static void write_flags(const struct command *command, const struct flag *flag)
{
    for (; flag != NULL && flag->name != NULL; flag++) {
        begin(command);
        if (flag->short_name != NULL) {
            printf(" -s %s", flag->short_name + 1);
        }
        printf(" -l %s", flag->name + 2);
        if (flag->value != NULL) {
            fputs(" -x", stdout);
            write_choices(flag->value);
        }
        describe(flag->help);
    }
}

/* The second words are offered until one of them was typed. */
static void write_second_words(size_t first)
{
    int len = completion_first_len(commands[first]);
    for (size_t i = first; i == first || completion_continues(i); i++) {
        printf("complete -c qvtctl -n '__fish_seen_subcommand_from %.*s; and not __fish_seen_subcommand_from", len,
               commands[first]->words);
        for (size_t j = first; j == first || completion_continues(j); j++) {
            printf(" %s", completion_second(commands[j]));
        }
        printf("' -a %s", completion_second(commands[i]));
        describe(commands[i]->summary);
    }
}

void completion_write_fish(void)
{
    puts("complete -c qvtctl -f");
    write_flags(NULL, command_shared_flags);
    for (size_t i = 0; i < command_count; i++) {
        const struct command *command = commands[i];
        if (!completion_continues(i)) {
            bool has_more = completion_second(command) != NULL;
            printf("complete -c qvtctl -n __fish_use_subcommand -a %.*s", completion_first_len(command),
                   command->words);
            describe(has_more ? "more commands" : command->summary);
            if (has_more) {
                write_second_words(i);
            }
        }
        if (strchr(command->argument, '|') != NULL || completion_source(command->argument) != NULL) {
            begin(command);
            write_choices(command->argument);
            putchar('\n');
        }
        write_flags(command, command->flags);
        write_flags(command, command_is_list(command) ? command_list_flags : NULL);
    }
}
