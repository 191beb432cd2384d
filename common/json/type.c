#include "json/type.h"

#include <string.h>

#include "base/typos.h"
#include "base/utf8.h"

/* The name may contain a NUL. */
static bool is_name(const char *known, const char *name, size_t len)
{
    return len > 0 && *known == *name && strlen(known) == len && memcmp(known, name, len) == 0;
}

const struct json_message_type *json_type_find(const json_type_list *types, const char *name, size_t len)
{
    for (; types != NULL && *types != NULL; types++) {
        for (json_type_list at = *types; *at != NULL; at++) {
            if (is_name((*at)->descriptor->name, name, len)) {
                return *at;
            }
        }
    }
    return NULL;
}

size_t json_type_find_field(const struct json_message_type *type, const char *name, size_t len, size_t guess)
{
    size_t count = type->descriptor->n_fields;
    for (size_t i = 0; i < count; i++) {
        size_t index = (guess + i) % count;
        if (is_name(type->fields[index].name, name, len) || is_name(type->descriptor->fields[index].name, name, len)) {
            return index;
        }
    }
    return count;
}

const char *json_type_nearest_field(const struct json_message_type *type, const char *typed)
{
    const char *nearest = NULL;
    size_t fewest = TYPOS_TOO_MANY;
    for (unsigned i = 0; i < type->descriptor->n_fields; i++) {
        if (typos_is_nearer(typed, type->fields[i].name, &fewest)) {
            nearest = type->fields[i].name;
        }
        if (typos_is_nearer(typed, type->descriptor->fields[i].name, &fewest)) {
            nearest = type->fields[i].name;
        }
    }
    return nearest;
}

void json_type_list_fields(const struct json_message_type *type, char *out, size_t size)
{
    bool fits = true;
    out[0] = '\0';
    for (unsigned i = 0; fits && i < type->descriptor->n_fields; i++) {
        fits = utf8_append(out, size, "%s%s", i > 0 ? ", " : "", type->fields[i].name);
    }
}
