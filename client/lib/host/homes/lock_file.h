/* qvt_homes_options.lock_file: the proof that earlier processes of this silo have ended. */
#ifndef QVT_CLIENT_LIB_HOST_HOMES_LOCK_FILE_H
#define QVT_CLIENT_LIB_HOST_HOMES_LOCK_FILE_H

#include "qvt/error.h"
#include "client/lib/codec/silo_messages.h"

#define LOCK_FILE_ENDED_MAX 15u

struct lock_file {
    int fd;              /* holds the lock; -1: there is none */
    bool is_awaited;     /* another process had the lock at the last attempt */
    size_t own_bytes;    /* the length of the part that names this instance; 0: the file has nothing else */
    const char *why_not; /* why the file proves nothing, although a predecessor may have used it; or NULL */
    size_t ended_count;
    uint8_t ended[LOCK_FILE_ENDED_MAX][INSTANCE_ID_BYTES]; /* the instances that held the lock before */
};

#define LOCK_FILE_INIT ((struct lock_file){.fd = -1})

/* Makes or opens the file and its folders, locks it, reads the instances that have ended, and adds this one. Waits a
 * moment if another process has the lock, and then returns OK with is_awaited. Call lock_file_close in any case.
 *   INVALID_ARGUMENT if the file cannot be opened, locked or written, or has other contents. */
QVT_MUST_CHECK qvt_status lock_file_open(struct lock_file *file, const char *path,
                                         const uint8_t instance_id[INSTANCE_ID_BYTES], qvt_error *error);

/* While is_awaited: makes another attempt without waiting. Results as above. */
QVT_MUST_CHECK qvt_status lock_file_try_again(struct lock_file *file, const char *path,
                                              const uint8_t instance_id[INSTANCE_ID_BYTES], qvt_error *error);

/* The tracker has the proof, so the next process need not repeat it. */
void lock_file_forget_ended(struct lock_file *file);

/* Releases the lock. No actor of this instance may run any more. */
void lock_file_close(struct lock_file *file);

#endif
