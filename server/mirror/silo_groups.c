#include "server/mirror/silo_groups.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "server/mirror/state.h"

void silo_groups_deinit(struct silo_groups *groups)
{
    for (uint32_t i = 0; i < groups->count; i++) {
        silo_order_deinit(&groups->list[i].silos);
    }
    free(groups->list);
    *groups = (struct silo_groups){NULL, 0, false};
}

static bool belongs(const struct silo_group *group, const struct registry_silo *silo)
{
    return group->status == silo->status && group->scheduling == silo->scheduling && group->suspect == silo->suspect &&
           group->unhealthy == silo->unhealthy;
}

static struct silo_group *find_group(const struct silo_groups *groups, const struct registry_silo *silo)
{
    for (uint32_t i = 0; i < groups->count; i++) {
        if (belongs(&groups->list[i], silo)) {
            return &groups->list[i];
        }
    }
    return NULL;
}

static void drop_if_empty(struct silo_groups *groups, struct silo_group *group)
{
    if (group->silos.count == 0) {
        silo_order_deinit(&group->silos);
        *group = groups->list[--groups->count];
    }
}

/* The next silo of the group, if it is among the next records; NULL: it must be searched for. */
static const struct silo *find_next(const struct silo_group *group, const struct silo *silo)
{
    enum { LOOKS = 4 };
    const struct record *record = silo->record->next[0];
    for (unsigned i = 0; i < LOOKS && record != NULL && record->silo != NULL; i++, record = record->next[0]) {
        const struct silo *other = record->silo;
        if (other->set == silo->set && other->runs[SILO_ORDER_GROUP] != NULL && belongs(group, &other->view)) {
            return other;
        }
    }
    return NULL;
}

static qvt_status add(struct silo_groups *groups, struct silo *silo)
{
    struct silo_group *group = find_group(groups, &silo->view);
    if (group == NULL) {
        struct silo_group *list = array_grow(groups->list, groups->count, sizeof(*list));
        if (list == NULL) {
            return QVT_NO_MEMORY;
        }
        groups->list = list;
        group = &list[groups->count++];
        *group = (struct silo_group){
            .silos = {.kind = SILO_ORDER_GROUP},
            .status = silo->view.status,
            .scheduling = silo->view.scheduling,
            .suspect = silo->view.suspect,
            .unhealthy = silo->view.unhealthy,
        };
    }
    return silo_order_add(&group->silos, silo, find_next(group, silo));
}

/* Adds the silos, or gives the groups up. */
static void add_all(struct silo_groups *groups, struct silo *const *silos, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (add(groups, silos[i]) != QVT_OK) {
            silo_groups_deinit(groups);
            return;
        }
    }
}

void silo_groups_join(struct silo_groups *groups, struct silo *silo, struct silo *const *members, uint32_t count)
{
    if (groups->is_kept) {
        add_all(groups, &silo, 1);
    } else if (count >= SILO_GROUPS_MIN && (count & (count - 1)) == 0) {
        groups->is_kept = true;
        for (uint32_t i = 0; i < count; i++) {
            members[i]->runs[SILO_ORDER_GROUP] = NULL; /* of groups that were given up */
        }
        add_all(groups, members, count);
    }
}

void silo_groups_leave(struct silo_groups *groups, const struct silo *silo)
{
    if (groups->is_kept) {
        struct silo_group *group = find_group(groups, &silo->view);
        QVT_ASSERT(group != NULL);
        silo_order_remove(&group->silos, silo);
        drop_if_empty(groups, group);
    }
}

void silo_groups_renew(struct silo_groups *groups, const struct silo *old, struct silo *silo)
{
    if (!groups->is_kept) {
        return;
    }
    struct silo_group *group = find_group(groups, &old->view);
    QVT_ASSERT(group != NULL);
    if (belongs(group, &silo->view)) {
        silo_order_replace(&group->silos, old, silo);
    } else {
        silo_groups_leave(groups, old);
        add_all(groups, &silo, 1);
    }
}
