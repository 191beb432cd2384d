/* Keeps secrets out of errors, logs and memory that is no longer used. Pure. */
#ifndef QVT_BASE_SECRETS_H
#define QVT_BASE_SECRETS_H

#include <stdbool.h>
#include <stddef.h>

/* People paste secrets into wrong fields, and errors repeat what they typed. Writes *** over the secret part of each
 * token (qvt_ID_SECRET), over the login's password in each URL (redis://USER:PASSWORD@HOST), and over private keys in
 * PEM. The text gets no longer. */
void secrets_mask(char *text);

/* Whether the text sets a password as connection strings and queries do: password=, passwd=, pass= or pwd=, in any
 * case. */
bool secrets_has_password_option(const char *text);

/* Whether the text has such an option, or a login such as USER:PASSWORD@HOST. An error must not repeat such a text. */
bool secrets_may_have_password(const char *text);

/* Redis repeats the arguments of a command that it does not know, and they may be a password or stored data. Cuts an
 * error of Redis before them. Also cuts it where it repeats the start of `password` in any other way. `password` may be
 * "", and only its first SECRETS_START_BYTES count. */
#define SECRETS_START_BYTES 8
void secrets_cut_redis_echo(char *error, const char *password);

/* Overwrites memory that may hold a secret, even if a compiler sees that nobody reads it again. */
void secrets_wipe(void *memory, size_t len);

#endif
