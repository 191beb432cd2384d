#include "rules/homes/holder_wait.h"

bool holder_wait_goes_on(struct holder_wait *wait, struct holder_counts holders, uint64_t waited_ms)
{
    /* A holder with few actors drains and unregisters between two looks. */
    if (holders.leaving > 0 || holders.living < wait->living) {
        wait->quiet_since_ms = waited_ms;
    }
    wait->living = holders.living;

    if (holders.living == 0 || waited_ms >= HOLDER_WAIT_MAX_MS) {
        return false;
    }
    return waited_ms - wait->quiet_since_ms < HOLDER_WAIT_QUIET_MS;
}
