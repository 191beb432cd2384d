#include "options.h"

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

bool options_has(const char *name)
{
    return options_text(name) != NULL;
}
