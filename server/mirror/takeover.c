#include "server/mirror/takeover.h"

/* A process that was superseded ends, and is often started again. Container platforms wait up to 5 minutes before that. */
#define SHORT_TIME_US INT64_C(600000000)

/* So many takeovers in a row are contested even if nobody came back: more than two processes may use the id. */
#define MANY_TAKEOVERS 4

void takeover_note(struct takeover *takeover, const struct takeover_side *before, const struct takeover_side *now,
                   int64_t now_us)
{
    bool comes_back = now->instance != 0 && now->instance == takeover->from.instance;
    if (now->place == before->place && !comes_back) {
        /* A process that crashed was started again where it was. */
        return;
    }
    bool is_soon = takeover->count > 0 && now_us - takeover->at_us < SHORT_TIME_US;
    comes_back = comes_back || now->place == takeover->from.place;
    takeover->count = is_soon ? takeover->count + 1 : 1;
    takeover->from = *before;
    takeover->at_us = now_us;
    takeover->is_contested = is_soon && (comes_back || takeover->count >= MANY_TAKEOVERS);
    takeover->is_news =
        takeover->is_contested && (takeover->told_us == 0 || now_us - takeover->told_us >= SHORT_TIME_US);
    takeover->told_us = takeover->is_news ? now_us : takeover->told_us;
}
