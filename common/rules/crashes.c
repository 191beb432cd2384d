#include "rules/crashes.h"

void crashes_add(struct crashes *crashes, uint32_t silos, int64_t lease_us, int64_t now_us)
{
    bool is_same_crash = lease_us > 0 && now_us < crashes->same_until_us;
    crashes->processes++;
    crashes->silos = silos > crashes->silos ? silos : crashes->silos;
    if (!is_same_crash) {
        crashes->count++;
        crashes->same_until_us = lease_us > 0 ? now_us + lease_us : crashes->same_until_us;
    }
}

bool crashes_are_too_many(const struct crashes *target, const struct crashes *current)
{
    bool is_excused = current->processes > 0 &&
                      (uint64_t)current->processes * target->silos >= (uint64_t)target->processes * current->silos;
    return target->count >= CRASHES_TO_STOP && target->count > target->accepted && !is_excused;
}
