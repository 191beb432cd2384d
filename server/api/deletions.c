#include "server/api/deletions.h"

#include <stdio.h>
#include <string.h>

/* Returns deletions->count if the list lacks the cluster. */
static size_t find_index(const struct deletions *deletions, const char *cluster)
{
    size_t i = 0;
    while (i < deletions->count && strcmp(deletions->list[i].cluster, cluster) != 0) {
        i++;
    }
    return i;
}

static size_t find_first_to_end(const struct deletions *deletions)
{
    size_t first = 0;
    for (size_t i = 1; i < deletions->count; i++) {
        if (deletions->list[i].until_us < deletions->list[first].until_us) {
            first = i;
        }
    }
    return first;
}

void deletions_remember(struct deletions *deletions, const char *cluster, int64_t until_us)
{
    size_t index = find_index(deletions, cluster);
    if (index == DELETIONS_MAX) {
        index = find_first_to_end(deletions);
    } else if (index == deletions->count) {
        deletions->count++;
    }

    struct deletion *deletion = &deletions->list[index];
    deletion->until_us = until_us;
    snprintf(deletion->cluster, sizeof deletion->cluster, "%s", cluster);
}

bool deletions_contain(const struct deletions *deletions, const char *cluster, int64_t now_us)
{
    const size_t index = find_index(deletions, cluster);
    return index < deletions->count && now_us < deletions->list[index].until_us;
}
