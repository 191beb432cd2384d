/* Frees shared objects only when no reader can use them any more (epoch-based reclamation).
 *
 * The era is a counter that grows each time an object is retired. A thread writes the current era into its reader when
 * it enters. A sweep frees a retired object if all threads that are inside have entered since it was retired, and no
 * reserved result points to it. A thread gets its reader with its first find, and gives it back when it ends. Readers
 * are never freed.
 *
 * Only making a reader can fail, for lack of memory; the thread's find then goes to the tracker. In the child of a
 * fork, the readers of the other threads become free. */
#include "client/lib/cache/readers.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/entropy.h"

#define LINE_BYTES 64u

_Thread_local struct reader *reader_mine PORTABLE_FAST_TLS;
_Atomic(uint64_t) reader_era = 1;
_Atomic(bool) retire_has_abandoned;

static _Atomic(struct reader *) readers;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards what follows, and who takes a reader */
static uint64_t counters_in_use[READER_COUNTERS / 64];
static struct retire_list abandoned;

static pthread_key_t thread_end;
static bool has_thread_end;

static void on_thread_end(void *data)
{
    struct reader *reader = data;
    reader_mine = NULL;
    atomic_store(&reader->is_taken, false);
}

static void before_fork(void)
{
    pthread_mutex_lock(&lock);
}

static void after_fork(void)
{
    pthread_mutex_unlock(&lock);
}

/* The other threads do not exist in the child, and do not read. */
static void after_fork_in_child(void)
{
    for (struct reader *reader = atomic_load(&readers); reader != NULL; reader = reader->next) {
        if (reader != reader_mine) {
            atomic_store(&reader->entered, 0);
            atomic_store(&reader->is_taken, false);
        }
    }
    pthread_mutex_unlock(&lock);
}

__attribute__((constructor)) static void on_load(void)
{
    has_thread_end = pthread_key_create(&thread_end, on_thread_end) == 0;
    (void)pthread_atfork(before_fork, after_fork, after_fork_in_child);
}

/* The library may be unloaded before its threads end. */
__attribute__((destructor)) static void on_unload(void)
{
    if (has_thread_end) {
        (void)pthread_key_delete(thread_end);
    }
}

static struct reader *take_idle_reader(void)
{
    for (struct reader *reader = atomic_load(&readers); reader != NULL; reader = reader->next) {
        bool idle = false;
        if (atomic_compare_exchange_strong(&reader->is_taken, &idle, true)) {
            return reader;
        }
    }
    return NULL;
}

static struct reader *new_reader(void)
{
    size_t size = (sizeof(struct reader) + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
    struct reader *reader = aligned_alloc(LINE_BYTES, size);
    if (reader == NULL) {
        return NULL;
    }

    atomic_init(&reader->entered, 0);
    atomic_init(&reader->is_taken, true);
    for (size_t i = 0; i < READER_RESERVED_RESULTS; i++) {
        atomic_init(&reader->reserved[i].silo_list, NULL);
        atomic_init(&reader->reserved[i].answer, NULL);
        reader->reserved[i].own_calls = NULL;
        reader->reserved[i].is_reserved = true;
        reader->reserved[i].is_undecided = false;
    }
    for (size_t i = 0; i < READER_COUNTERS; i++) {
        atomic_init(&reader->counters[i], 0);
    }
    memset(reader->guesses, 0, sizeof reader->guesses);
    reader->random = entropy_u64(entropy_system());

    pthread_mutex_lock(&lock);
    reader->next = atomic_load(&readers);
    atomic_store(&readers, reader);
    pthread_mutex_unlock(&lock);
    return reader;
}

struct reader *reader_join(void)
{
    struct reader *reader = take_idle_reader();
    if (reader == NULL) {
        reader = new_reader();
    }

    /* Without the key, the reader stays taken when its thread ends. This only leaks one reader. */
    if (reader != NULL && has_thread_end) {
        (void)pthread_setspecific(thread_end, reader);
    }
    reader_mine = reader;
    return reader;
}

bool reader_counter_take(uint32_t *counter)
{
    bool found = false;
    pthread_mutex_lock(&lock);
    for (uint32_t word = 0; word < READER_COUNTERS / 64 && !found; word++) {
        const uint64_t unused = ~counters_in_use[word];
        if (unused != 0) {
            const uint32_t bit = (uint32_t)__builtin_ctzll(unused);
            counters_in_use[word] |= (uint64_t)1 << bit;
            *counter = word * 64 + bit;
            found = true;
        }
    }
    pthread_mutex_unlock(&lock);
    return found;
}

void reader_counter_give(uint32_t counter)
{
    pthread_mutex_lock(&lock);
    counters_in_use[counter / 64] &= ~((uint64_t)1 << (counter % 64));
    pthread_mutex_unlock(&lock);
}

uint32_t reader_counter_sum(uint32_t counter)
{
    uint32_t sum = 0;
    for (struct reader *reader = atomic_load(&readers); reader != NULL; reader = reader->next) {
        sum += atomic_load_explicit(&reader->counters[counter], memory_order_relaxed);
    }
    return sum;
}

/* Begins a new era. The object is unlinked already, so a thread that enters in this era or a later one cannot find
 * it. */
void retire_push(struct retire_list *list, struct retired_object *object, const void *referenced_as,
                 void (*free)(struct retired_object *object))
{
    object->era = atomic_fetch_add(&reader_era, 1) + 1;
    object->referenced_as = referenced_as;
    object->free = free;
    object->next = list->first;
    list->first = object;
}

static uint64_t oldest_era(void)
{
    uint64_t oldest = UINT64_MAX;
    for (struct reader *reader = atomic_load(&readers); reader != NULL; reader = reader->next) {
        uint64_t entered = atomic_load(&reader->entered);
        if (entered != 0 && entered < oldest) {
            oldest = entered;
        }
    }
    return oldest;
}

static bool is_referenced(const void *object)
{
    for (struct reader *reader = atomic_load(&readers); reader != NULL; reader = reader->next) {
        for (size_t i = 0; i < READER_RESERVED_RESULTS; i++) {
            const void *silo_list = atomic_load_explicit(&reader->reserved[i].silo_list, memory_order_acquire);
            const void *answer = atomic_load_explicit(&reader->reserved[i].answer, memory_order_relaxed);
            if (silo_list != NULL && (silo_list == object || answer == object)) {
                return true;
            }
        }
    }
    return false;
}

/* Unlinks and returns the objects that nobody uses any more. */
static struct retired_object *take_unused_objects(struct retire_list *list)
{
    if (list->first == NULL) {
        return NULL;
    }

    struct retired_object *unused = NULL;
    struct retired_object **link = &list->first;
    uint64_t oldest = oldest_era();
    while (*link != NULL) {
        struct retired_object *object = *link;
        if (object->era <= oldest && (object->referenced_as == NULL || !is_referenced(object->referenced_as))) {
            *link = object->next;
            object->next = unused;
            unused = object;
        } else {
            link = &object->next;
        }
    }
    return unused;
}

/* Call this without the lock, because freeing a query gives back its counter, and that takes the lock. */
static void free_unused_objects(struct retired_object *unused)
{
    while (unused != NULL) {
        struct retired_object *next = unused->next;
        unused->free(unused);
        unused = next;
    }
}

void retire_sweep(struct retire_list *list)
{
    free_unused_objects(take_unused_objects(list));
}

/* The caller holds the lock. */
static struct retired_object *take_unused_abandoned(void)
{
    struct retired_object *unused = take_unused_objects(&abandoned);
    atomic_store(&retire_has_abandoned, abandoned.first != NULL);
    return unused;
}

void retire_abandon(struct retire_list *list)
{
    retire_sweep(list);
    if (list->first == NULL) {
        return;
    }

    struct retired_object **end = &list->first;
    while (*end != NULL) {
        end = &(*end)->next;
    }

    pthread_mutex_lock(&lock);
    *end = abandoned.first;
    abandoned.first = list->first;
    list->first = NULL;
    /* A thread may have given back the last reserved result after the sweep above, before these objects were listed. */
    atomic_store(&retire_has_abandoned, true);
    struct retired_object *unused = take_unused_abandoned();
    pthread_mutex_unlock(&lock);

    free_unused_objects(unused);
}

void retire_sweep_abandoned(void)
{
    pthread_mutex_lock(&lock);
    struct retired_object *unused = take_unused_abandoned();
    pthread_mutex_unlock(&lock);
    free_unused_objects(unused);
}
