#include "options.h"

#include <stdlib.h>
#include <string.h>

static char **arguments;

void options_init(char **argv)
{
    arguments = argv + 1;
}

const char *options_text(const char *name)
{
    const size_t length = strlen(name);
    for (char **argument = arguments; *argument != NULL; argument++) {
        if (strncmp(*argument, name, length) == 0 && (*argument)[length] == '=') {
            return *argument + length + 1;
        }
    }
    return NULL;
}

int options_number(const char *name, int fallback)
{
    if (!options_has(name)) {
        return fallback;
    }
    return (int)strtol(options_text(name), NULL, 10);
}

bool options_has(const char *name)
{
    return options_text(name) != NULL;
}
