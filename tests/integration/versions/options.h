/* The command line of the stories' programs. Each argument is NAME=VALUE. */
#ifndef QVT_TESTS_VERSIONS_OPTIONS_H
#define QVT_TESTS_VERSIONS_OPTIONS_H

#include <stdbool.h>

/* Keeps the arguments of main. Call it before any thread starts. */
void options_init(char **argv);

/* The value of an option. NULL: the command line does not have it. */
const char *options_text(const char *name);

/* The value of an option as a number, or the fallback if the command line does not have it. */
int options_number(const char *name, int fallback);

/* Whether the command line has the option, whatever its value is. */
bool options_has(const char *name);

#endif
