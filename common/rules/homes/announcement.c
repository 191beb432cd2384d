#include "rules/homes/announcement.h"

bool announcement_is_due(const struct announcement *announcement, int64_t now_ms)
{
    return !announcement->is_under_way && now_ms >= announcement->next_ms &&
           !announcement_has_failed(announcement, now_ms);
}

uint32_t announcement_begin(struct announcement *announcement, uint32_t patience_ms, int64_t now_ms)
{
    announcement->is_under_way = true;
    announcement->next_ms = now_ms + ANNOUNCEMENT_EVERY_MS;

    if (announcement->give_up_ms == 0) {
        announcement->give_up_ms = now_ms + patience_ms;
    }
    return (uint32_t)(announcement->give_up_ms - now_ms);
}

void announcement_end(struct announcement *announcement, bool is_confirmed)
{
    announcement->is_under_way = false;
    if (is_confirmed) {
        announcement->give_up_ms = 0;
    }
}

bool announcement_has_failed(const struct announcement *announcement, int64_t now_ms)
{
    return announcement->give_up_ms != 0 && now_ms >= announcement->give_up_ms;
}
