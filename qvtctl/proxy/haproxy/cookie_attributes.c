#include "qvtctl/proxy/haproxy/cookie_attributes.h"

#include <string.h>
#include <strings.h>

#include "base/utf8.h"

/* Browsers ignore the case of prefixes and of attributes. */
static bool has_prefix(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* `attribute` begins at its semicolon. */
static bool has_name(const char *attribute, const char *name)
{
    const char *start = attribute + 1 + strspn(attribute + 1, " ");
    return strcspn(start, " =;") == strlen(name) && has_prefix(start, name);
}

/* Returns the semicolon before the attribute, or NULL. */
static char *find_attribute(struct cookie_attributes *attributes, const char *name)
{
    char *each = strchr(attributes->text, ';');
    while (each != NULL && !has_name(each, name)) {
        each = strchr(each + 1, ';');
    }
    return each;
}

static void remove_attribute(struct cookie_attributes *attributes, const char *name)
{
    char *found;
    while ((found = find_attribute(attributes, name)) != NULL) {
        const char *rest = found + 1 + strcspn(found + 1, ";");
        memmove(found, rest, strlen(rest) + 1);
    }
}

static void add_default(struct cookie_attributes *all, struct cookie_attributes *given, const char *name,
                        const char *value)
{
    if (find_attribute(given, name) == NULL) {
        (void)utf8_append(all->text, sizeof all->text, "; %s%s", name, value);
    }
}

struct cookie_attributes cookie_attributes_choose(const char *cookie, const char *own)
{
    struct cookie_attributes given = {""};
    if (own[0] != '\0') {
        (void)utf8_format(given.text, sizeof given.text, "; %s", own);
    }

    /* Browsers drop such a cookie if it has a domain, or another path than the root. */
    const bool is_for_host = has_prefix(cookie, "__Host-");
    if (is_for_host) {
        remove_attribute(&given, "Domain");
        remove_attribute(&given, "Path");
    }

    struct cookie_attributes all = {""};
    add_default(&all, &given, "Path", "=/");
    add_default(&all, &given, "HttpOnly", "");
    add_default(&all, &given, "SameSite", "=Lax");
    if (is_for_host || has_prefix(cookie, "__Secure-") || has_prefix(cookie, "__Http-")) {
        add_default(&all, &given, "Secure", "");
    }

    (void)utf8_append(all.text, sizeof all.text, "%s", given.text);
    return all;
}
