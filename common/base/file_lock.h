/* A lock on a file, which the kernel releases when its process ends. */
#ifndef QVT_BASE_FILE_LOCK_H
#define QVT_BASE_FILE_LOCK_H

/* Waits up to a second, because a process that was just killed needs a moment to end. Returns 0 or an errno.
 * EWOULDBLOCK: another process has the lock. */
int file_lock_take(int fd);

/* The same without waiting. */
int file_lock_try(int fd);

#endif
