#include "client/cli/help.h"

#include <stdio.h>
#include <string.h>

/* "silo get SILO-ID" */
static void print_command(const struct command *command)
{
    char usage[64];
    snprintf(usage, sizeof usage, "%s%s%s", command->words, command->argument[0] != '\0' ? " " : "", command->argument);
    printf("  %-32s%s\n", usage, command->summary);
}

static void print_tail(void)
{
    puts("\nFlags of every command:");
    flags_help(command_shared_flags, stdout);
    puts("\nExit codes: 0 done, 1 refused or failed, 2 wrong usage, 3 not found, 4 tracker out of reach or late,\n"
         "            10 callers would keep too few silos, 11 callers would keep no silo (silo can-stop, silo drain "
         "--wait)");
}

void help_all(void)
{
    puts("usage: " PROGRAM " COMMAND [ARGUMENT...] [FLAG...]\n       " PROGRAM " --version\n\nCommands (" PROGRAM
         " COMMAND --help tells more):");
    for (size_t i = 0; i < command_count; i++) {
        print_command(commands[i]);
    }
    print_tail();
}

bool help_is_in_group(const struct command *command, const char *word)
{
    size_t len = strlen(word);
    return strncmp(command->words, word, len) == 0 && command->words[len] == ' ';
}

bool help_group(const char *word)
{
    bool has_any = false;
    for (size_t i = 0; i < command_count; i++) {
        if (help_is_in_group(commands[i], word)) {
            if (!has_any) {
                printf("usage: " PROGRAM " %s COMMAND [ARGUMENT...] [FLAG...]\n\nCommands (" PROGRAM
                       " %s COMMAND --help tells more):\n",
                       word, word);
            }
            has_any = true;
            print_command(commands[i]);
        }
    }
    return has_any;
}

void help_one(const struct command *command)
{
    printf("usage: " PROGRAM " %s%s%s [FLAG...]\n\n%s\n%s", command->words, command->argument[0] != '\0' ? " " : "",
           command->argument, command->summary, command->details);
    if (command->flags != NULL) {
        puts("\nFlags:");
        flags_help(command->flags, stdout);
    }
    if (command_is_list(command)) {
        puts("\nFlags of every list:");
        flags_help(command_list_flags, stdout);
    }
    print_tail();
}
