/* Says when files that belong together, such as a certificate and its key, should be read again. */
#ifndef QVT_SERVER_APP_FILE_WATCH_H
#define QVT_SERVER_APP_FILE_WATCH_H

#include <stdbool.h>
#include <stdint.h>

enum { FILE_WATCH_MAX = 3 };

struct file_watch {
    const char *paths[FILE_WATCH_MAX]; /* each may be NULL; they outlive the watch */
    uint64_t read;                     /* their stamp when they were last read */
    uint64_t seen;                     /* and at the last look */
    unsigned retry_in;                 /* looks until a reading that failed is repeated; 0: none failed */
};

/* Call it right before each reading of the files. */
void file_watch_note_read(struct file_watch *watch);

/* The reading failed. The files become due again after some looks, because the reason may pass. */
void file_watch_note_failure(struct file_watch *watch);

/* Looks at the files. True if they have changed since they were read, but not since the last look: whoever writes them has
 * probably finished. */
bool file_watch_is_due(struct file_watch *watch);

#endif
