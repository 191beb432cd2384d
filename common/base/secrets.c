#include "base/secrets.h"

#include <string.h>
#include <strings.h>

#include "base/minmax.h"

static const char STARS[] = "***";

/* Replaces the secret by stars. Returns the rest of the text. */
static char *cover(char *secret, size_t len)
{
    size_t stars = min_size(len, sizeof(STARS) - 1);
    memcpy(secret, STARS, stars);
    memmove(secret + stars, secret + len, strlen(secret + len) + 1);
    return secret + stars;
}

static void mask_tokens(char *text)
{
    static const char DIGITS[] = "0123456789abcdefABCDEF";
    enum { ID_LEN = 16 };
    for (char *at = strstr(text, "qvt_"); at != NULL; at = strstr(at, "qvt_")) {
        at += 4;
        if (strspn(at, DIGITS) == ID_LEN && at[ID_LEN] == '_') {
            char *secret = at + ID_LEN + 1;
            at = cover(secret, strcspn(secret, " \t\r\n\"',;:/"));
        }
    }
}

/* A password may itself contain an @: the last one ends the login. */
static void mask_logins(char *text)
{
    for (char *at = strstr(text, "://"); at != NULL; at = strstr(at, "://")) {
        at += 3;
        char *end = at;
        for (char *next = at; *next != '\0' && *next != ' '; next++) {
            if (*next == '@') {
                end = next;
            }
        }

        char *colon = memchr(at, ':', (size_t)(end - at));
        char *secret = colon == NULL ? at : colon + 1;
        if (end != at) {
            at = cover(secret, (size_t)(end - secret));
        }
    }
}

/* Covers the rest of the text, because the end of the key may have been cut off. */
static void mask_keys(char *text)
{
    static const char BEGIN[] = "PRIVATE KEY-----";
    char *at = strstr(text, BEGIN);
    if (at != NULL) {
        char *key = at + sizeof(BEGIN) - 1;
        (void)cover(key, strlen(key));
    }
}

void secrets_mask(char *text)
{
    mask_tokens(text);
    mask_logins(text);
    mask_keys(text);
}

static bool begins_with_option(const char *text, const char *name)
{
    if (strncasecmp(text, name, strlen(name)) != 0) {
        return false;
    }

    const char *rest = text + strlen(name);
    return rest[strspn(rest, " \t")] == '=';
}

bool secrets_has_password_option(const char *text)
{
    static const char *const NAMES[] = {"password", "passwd", "pass", "pwd"};
    for (const char *at = text; *at != '\0'; at++) {
        for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++) {
            if (begins_with_option(at, NAMES[i])) {
                return true;
            }
        }
    }
    return false;
}

bool secrets_may_have_password(const char *text)
{
    const char *colon = strchr(text, ':');
    return (colon != NULL && strchr(colon, '@') != NULL) || secrets_has_password_option(text);
}

void secrets_cut_redis_echo(char *error, const char *password)
{
    char *arguments = strstr(error, ", with args beginning with");
    if (arguments != NULL) {
        *arguments = '\0';
    }

    /* The first word is the code of the error. */
    size_t len = strnlen(password, SECRETS_START_BYTES);
    for (char *at = error + strcspn(error, " "); len > 0 && *at != '\0'; at++) {
        if (strncmp(at, password, len) == 0) {
            *at = '\0';
            return;
        }
    }
}

void secrets_wipe(void *memory, size_t len)
{
    /* The compiler cannot know which function this is, so it cannot leave the call out. */
    static void *(*const volatile overwrite)(void *, int, size_t) = memset;
    if (len > 0) {
        (void)overwrite(memory, 0, len);
    }
}
