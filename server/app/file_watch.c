#include "server/app/file_watch.h"

#include "base/file_stamp.h"

enum { RETRY_LOOKS = 30 };

void file_watch_note_read(struct file_watch *watch)
{
    watch->read = watch->seen = file_stamp(watch->paths, FILE_WATCH_MAX);
    watch->retry_in = 0;
}

void file_watch_note_failure(struct file_watch *watch)
{
    watch->retry_in = RETRY_LOOKS;
}

bool file_watch_is_due(struct file_watch *watch)
{
    uint64_t before = watch->seen;
    watch->seen = file_stamp(watch->paths, FILE_WATCH_MAX);
    bool retries = watch->retry_in > 0 && --watch->retry_in == 0;
    return (retries || watch->seen != watch->read) && watch->seen == before;
}
