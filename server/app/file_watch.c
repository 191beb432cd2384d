#include "server/app/file_watch.h"

#include "base/file_stamp.h"

void file_watch_note_read(struct file_watch *watch)
{
    watch->read = watch->seen = file_stamp(watch->paths, FILE_WATCH_MAX);
}

bool file_watch_is_due(struct file_watch *watch)
{
    uint64_t before = watch->seen;
    watch->seen = file_stamp(watch->paths, FILE_WATCH_MAX);
    return watch->seen != watch->read && watch->seen == before;
}
