/* Lets any thread read immutable objects that a loop thread replaces, without lock, allocation, system call or wait.
 *
 * Every thread has a reader. What the thread loads between reader_enter and reader_leave stays until it leaves. What it
 * puts into a reserved result of its reader stays until that result is given back. The loop thread gives an object that
 * it has unlinked to retire_push. The object is freed when every thread that entered before has left, and no reserved
 * result has the object.
 *
 * Readers belong to the process. They outlive clients, and later threads take them over. */
#ifndef QVT_CLIENT_LIB_CACHE_READERS_H
#define QVT_CLIENT_LIB_CACHE_READERS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/portable.h"
#include "client/lib/cache/result.h"

#define READER_RESERVED_RESULTS 8u
#define READER_COUNTERS 4096u /* one for each prepared query, such as a find and a pick for each tenant */
#define READER_GUESS_BITS 8u

/* Has cache lines of its own. Only its thread writes to it, but any thread may give back a reserved result. */
struct reader {
    _Atomic(uint64_t) entered; /* the era in which the reader's thread entered; 0: the thread is outside */
    qvt_find_result reserved[READER_RESERVED_RESULTS];
    struct reader_guess {
        uint16_t slot;  /* where the thread last found a query in a snapshot; any value is harmless */
        bool is_steady; /* the last two searches ended at this slot */
    } guesses[1u << READER_GUESS_BITS];
    uint64_t random; /* the state of reader_random */
    struct reader *next;
    _Atomic(bool) is_taken;
    _Atomic(uint32_t) counters[READER_COUNTERS]; /* reader_counter_take hands out the indexes of this array */
};

/* Private to readers.c and the functions below. */
extern _Thread_local struct reader *reader_mine PORTABLE_FAST_TLS;
extern _Atomic(uint64_t) reader_era;
struct reader *reader_join(void);

/* The reader of this thread; the first call of a thread may allocate. NULL: out of memory. */
static inline struct reader *reader_of_thread(void)
{
    if (reader_mine != NULL) {
        return reader_mine;
    }
    return reader_join();
}

/* Calls must not be nested. Entering is sequentially consistent, and so are the loads of what is published and the
 * sweep's loads of `entered`. So either the sweep sees that this thread is inside, or the thread sees what was
 * published before. */
static inline void reader_enter(struct reader *reader)
{
    atomic_store(&reader->entered, atomic_load_explicit(&reader_era, memory_order_acquire));
}

static inline void reader_leave(struct reader *reader)
{
    atomic_store_explicit(&reader->entered, 0, memory_order_release);
}

/* Returns an unused reserved result, or NULL if all are in use. This reader's thread only. */
static inline qvt_find_result *reader_unused_result(struct reader *reader)
{
    for (size_t i = 0; i < READER_RESERVED_RESULTS; i++) {
        if (atomic_load_explicit(&reader->reserved[i].silo_list, memory_order_acquire) == NULL) {
            return &reader->reserved[i];
        }
    }
    return NULL;
}

/* The guess for the finds whose texts have these addresses. This reader's thread only. */
static inline struct reader_guess *reader_guess_for(struct reader *reader, const char *actor_type, const char *version)
{
    const uint64_t addresses = (uint64_t)(uintptr_t)actor_type + 8 * (uint64_t)(uintptr_t)version;
    return &reader->guesses[addresses * UINT64_C(0x9E3779B97F4A7C15) >> (64 - READER_GUESS_BITS)];
}

/* Adds one to a counter that reader_counter_take gave. This reader's thread only. */
static inline void reader_count(struct reader *reader, uint32_t counter)
{
    uint32_t value = atomic_load_explicit(&reader->counters[counter], memory_order_relaxed);
    atomic_store_explicit(&reader->counters[counter], value + 1, memory_order_relaxed);
}

/* The next 32 bits of a linear congruential generator, with Knuth's factors. This reader's thread only. */
static inline uint32_t reader_random(struct reader *reader)
{
    reader->random = reader->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)(reader->random >> 32);
}

/* A counter that nobody else uses; false: all are in use. Any thread. */
bool reader_counter_take(uint32_t *counter);
void reader_counter_give(uint32_t counter);

/* The sum over all readers since the process began, modulo 2^32. Any thread. */
uint32_t reader_counter_sum(uint32_t counter);

/* Embedded in each object that can be retired. */
struct retired_object {
    struct retired_object *next;
    uint64_t era;
    const void *referenced_as; /* the silo list or the answer that reserved results refer to */
    void (*free)(struct retired_object *object);
};

/* Unlinked objects of one owner. Starts zeroed; one thread at a time. */
struct retire_list {
    struct retired_object *first;
};

/* Lists an object to be freed. The caller has unlinked it, so threads that enter from now on cannot load it. */
void retire_push(struct retire_list *list, struct retired_object *object, const void *referenced_as,
                 void (*free)(struct retired_object *object));

/* Frees what nobody uses any more. */
void retire_sweep(struct retire_list *list);

/* An owner calls this when it ends. Objects that are still in use are freed when their last reserved result is given
 * back. */
void retire_abandon(struct retire_list *list);

/* Private to readers.c and the function below. */
extern _Atomic(bool) retire_has_abandoned;
void retire_sweep_abandoned(void);

/* Gives back a reserved result of any reader, and frees the unused objects of owners that have ended. */
static inline void reader_give_back(qvt_find_result *reserved)
{
    atomic_store_explicit(&reserved->silo_list, NULL, memory_order_release);
    if (atomic_load_explicit(&retire_has_abandoned, memory_order_relaxed)) {
        retire_sweep_abandoned();
    }
}

#endif
