#include "server/replica/append_delay.h"

#include "base/minmax.h"

void append_delay_begin(struct append_delay *delay, size_t answered, size_t waiting, size_t most, int64_t took_us,
                        int64_t now_us)
{
    delay->wanted = 0;
    delay->waiting = delay->waited = waiting;
    if (delay->skips > 0) {
        delay->skips--;
        return;
    }

    if (took_us >= APPEND_DELAY_SLOW_US) {
        delay->wanted = min_size(answered + waiting, most);
        delay->until_us = now_us + APPEND_DELAY_MAX_US;
    }
}

bool append_delay_lasts(struct append_delay *delay, int64_t now_us)
{
    if (delay->waiting >= delay->wanted) {
        delay->wanted = 0;
        return false;
    }
    if (now_us < delay->until_us) {
        return true;
    }

    delay->wanted = 0;
    delay->skips = delay->waiting == delay->waited ? APPEND_DELAY_SKIPS : 0;
    return false;
}
