#include "base/entropy.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/thread.h"

/* Returns 0, or the errno. getrandom is a cancellation point, but the callers may hold locks. */
static int read_kernel(unsigned char *out, size_t len)
{
    const int cancel_state = thread_disable_cancel();
    int failure = 0;
    while (len > 0 && failure == 0) {
        const ssize_t got = getrandom(out, len, 0);
        if (got >= 0) {
            out += (size_t)got;
            len -= (size_t)got;
        } else if (errno != EINTR) {
            failure = errno;
        }
    }

    thread_restore_cancel(cancel_state);
    return failure;
}

static void fill_from_kernel(void *data, void *out, size_t len)
{
    (void)data;
    QVT_ASSERT(read_kernel(out, len) == 0);
}

qvt_status entropy_check_system(qvt_error *error)
{
    unsigned char byte;
    const int failure = read_kernel(&byte, 1);
    if (failure != 0) {
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL,
                             "the system call getrandom fails (%s): allow it in the process's seccomp filter",
                             strerror(failure));
    }
    return QVT_OK;
}

const struct entropy *entropy_system(void)
{
    static const struct entropy system = {fill_from_kernel, NULL};
    return &system;
}

/* splitmix64: https://prng.di.unimi.it/splitmix64.c describes the constants. */
static uint64_t next_seeded(uint64_t *state)
{
    *state += UINT64_C(0x9e3779b97f4a7c15);
    uint64_t mixed = *state;
    mixed = (mixed ^ (mixed >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    mixed = (mixed ^ (mixed >> 27)) * UINT64_C(0x94d049bb133111eb);
    return mixed ^ (mixed >> 31);
}

static void fill_seeded(void *data, void *out, size_t len)
{
    unsigned char *at = out;
    while (len > 0) {
        uint64_t word = next_seeded(data);
        size_t part = min_size(len, sizeof(word));
        memcpy(at, &word, part);
        at += part;
        len -= part;
    }
}

struct entropy entropy_seeded(uint64_t *state)
{
    return (struct entropy){fill_seeded, state};
}

uint64_t entropy_u64(const struct entropy *entropy)
{
    uint64_t word = 0;
    entropy_fill(entropy, &word, sizeof(word));
    return word;
}
