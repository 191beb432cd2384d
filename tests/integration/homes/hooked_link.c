/* Damages what this silo sends to other silos, before TLS encrypts it. Only the checksum of a chunk can show such damage.
 * The dynamic linker gives libqvt this gnutls_record_send, because it searches the program first. */
#define _GNU_SOURCE /* memmem, RTLD_NEXT */
#include "hooks.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/types.h>

enum { RECORD_BYTES = 16384 };

typedef ssize_t send_function(void *session, const void *data, size_t size);
__attribute__((visibility("default"))) send_function gnutls_record_send;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char wanted[100];
static long countdown;

void damage_record(long nth, const char *text)
{
    pthread_mutex_lock(&lock);
    countdown = nth;
    snprintf(wanted, sizeof wanted, "%s", text);
    pthread_mutex_unlock(&lock);
}

static void inspect_record(char *record, size_t size)
{
    pthread_mutex_lock(&lock);
    char *found = wanted[0] == '\0' ? NULL : memmem(record, size, wanted, strlen(wanted));
    if (found != NULL) {
        const bool is_damaged = --countdown == 0;
        found[strlen(wanted) - 1] ^= (char)is_damaged;
        print_event("record", NULL, "\"damaged\":%d", is_damaged);
    }
    pthread_mutex_unlock(&lock);
}

/* As the real function, it sends at most one record. */
ssize_t gnutls_record_send(void *session, const void *data, size_t size)
{
    char record[RECORD_BYTES];
    send_function *real;
    void *symbol = dlsym(RTLD_NEXT, "gnutls_record_send");
    if (symbol == NULL) {
        abort();
    }
    memcpy(&real, &symbol, sizeof real);
    size = size < sizeof record ? size : sizeof record;
    memcpy(record, data, size);
    inspect_record(record, size);
    return real(session, record, size);
}
