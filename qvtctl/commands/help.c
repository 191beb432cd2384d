/* Prints the help of qvtctl from the tables of commands and flags, and suggests a command for a word that
 * qvtctl does not know.
 *
 * A suggestion comes from the habits of those who use kubectl or Argo Rollouts, or else from the number of typos. */
#include "qvtctl/commands/help.h"

#include <stdio.h>
#include <string.h>

#include "base/minmax.h"
#include "base/typos.h"
#include "qvtctl/commands/all.h"

/* ---- help texts ---- */

static void print_command(const struct command *command)
{
    printf("  %-18s  %s\n", command->words, command->summary);
}

static void print_tail(void)
{
    puts("\nFlags of every command:");
    flags_help(command_shared_flags, stdout);
    puts("\nExit codes: 0 done, 1 refused or failed, 2 wrong usage, 3 not found, 4 tracker out of reach or late,\n"
         "            10 callers would keep too few silos, 11 callers would keep no silo (silo can-stop, silo drain "
         "--wait),\n"
         "            20 the rollout is frozen, 21 it was rolled back or replaced, 22 timed out (rollout wait),\n"
         "            23 a later release has replaced this one (release)");
}

void help_all(void)
{
    static const struct command *const usual[] = {
        &command_status,           &command_services, &command_rollout_list,
        &command_rollout_status,   &command_release,  &command_rollout_approve,
        &command_rollout_rollback, &command_apply,    &command_silo_list,
        &command_silo_drain,       &command_find,
    };

    puts("usage: " PROGRAM " COMMAND [ARGUMENT...] [FLAG...]\n       " PROGRAM
         " --version\n\nCommands of a usual day (" PROGRAM " COMMAND --help tells more):");
    for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++) {
        print_command(usual[i]);
    }

    for (size_t i = 0; i < command_count; i++) {
        const char *subject = command_group_begun_by(commands[i]);
        if (subject != NULL) {
            printf("\nCommands for %s:\n", subject);
        }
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
    printf("usage: " PROGRAM " %s%s%s [FLAG...]%s\n\n%s\n%s", command->words, command->argument[0] != '\0' ? " " : "",
           command->argument, command->takes_program ? " -- PROGRAM [ARG...]" : "", command->summary, command->details);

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

/* ---- what a wrong word may have meant ---- */

enum { WORD_MAX = 48 };

/* The word of qvtctl for one that people know from other programs. Other words stay as they are, and so does NULL. */
static const char *translate(const char *word)
{
    static const char *const pairs[][2] = {{"abort", "rollback"}, {"promote", "approve"}, {"retry", "start"},
                                           {"describe", "get"},   {"ls", "list"},         {"policies", "policy"},
                                           {"rm", "delete"},      {"undo", "rollback"}};

    for (size_t i = 0; word != NULL && i < sizeof pairs / sizeof pairs[0]; i++) {
        if (strcmp(word, pairs[i][0]) == 0) {
            return pairs[i][1];
        }
    }
    return word;
}

/* Returns the command with these words, or NULL. */
static const struct command *named(const char *group, const char *verb)
{
    char words[2 * WORD_MAX];
    snprintf(words, sizeof words, "%s %s", group, verb);
    for (size_t i = 0; i < command_count; i++) {
        if (strcmp(commands[i]->words, words) == 0) {
            return commands[i];
        }
    }
    return NULL;
}

/* The list that a plural such as `silos` asks for; NULL: the word is no such plural. */
static const struct command *list_for(const char *plural)
{
    char singular[WORD_MAX];
    size_t len = plural == NULL ? 0 : strlen(plural);
    if (len == 0 || plural[len - 1] != 's') {
        return NULL;
    }
    snprintf(singular, sizeof singular, "%.*s", (int)len - 1, plural);
    return named(translate(plural) != plural ? translate(plural) : singular, "list");
}

/* What users of kubectl mean: `get silos`, `silos`, `delete silo ID`. */
static const struct command *habit(const char *first, const char *second)
{
    bool is_get = strcmp(first, "get") == 0;
    if (is_get || second == NULL) {
        return list_for(is_get ? second : first);
    }
    return strcmp(translate(first), "delete") == 0 && strcmp(second, "silo") == 0 ? &command_silo_unregister : NULL;
}

static const struct command *nearest_by_letters(const char *first, const char *second)
{
    const struct command *nearest = NULL;
    size_t least = TYPOS_TOO_MANY;
    for (size_t i = 0; i < command_count; i++) {
        char word[2][WORD_MAX];
        size_t letters;
        if (sscanf(commands[i]->words, "%47s %47s", word[0], word[1]) == 2) {
            size_t as_typed = typos_count(first, word[0]) + typos_count(second, word[1]);
            size_t turned = typos_count(second, word[0]) + typos_count(first, word[1]);
            letters = min_size(as_typed, turned);
        } else {
            letters = typos_count(first, word[0]);
        }

        if (letters < least) {
            least = letters;
            nearest = commands[i];
        }
    }
    return nearest;
}

const struct command *nearest_command(const char *first, const char *second)
{
    const struct command *meant = habit(first, second);
    if (meant == NULL) {
        meant = nearest_by_letters(translate(first), translate(second));
    }
    if (meant != NULL || named(first, "list") != NULL) {
        return meant;
    }

    /* The user may have left out the first word: `cordon ID`, `abort SERVICE`. */
    meant = named("silo", first);
    if (meant != NULL) {
        return meant;
    }
    return named("rollout", translate(first));
}
