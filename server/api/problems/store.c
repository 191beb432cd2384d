/* The problems of the store: it does not answer, refuses writes, hangs, was deleted, or has lost its data. */
#include <inttypes.h>

#include "base/utf8.h"
#include "rules/validate.h"
#include "server/api/problems/problems.h"
#include "server/mirror/recovery/lost_store.h"

#define SHARED_REFUSAL_US INT64_C(10000000)

static void find_silent_store(struct problems *problems)
{
    const struct replica *replica = problems->cluster->replica;
    const bool is_silent = replica_expiry_delay(replica).reason == EXPIRY_DELAY_STORE_SILENT;
    if (!is_silent && replica_age_ms(replica) == 0) {
        return;
    }

    const struct problem problem = {.kind = PROBLEM_KIND_STORE_SILENT,
                                    .severity = is_silent ? SEVERITY_CRITICAL : SEVERITY_WARNING,
                                    .subject = qvt_slice_text(problems->cluster->name)};
    const char *refusal = replica_store_refusal(replica);
    if (is_silent && refusal[0] != '\0') {
        problems_add(problems, &problem,
                     "this tracker cannot renew leases, so it refuses heartbeats and lets no silo expire. %s. Read the "
                     "log of qvtd and repair the store, and the tracker goes on by itself",
                     refusal);
    } else if (is_silent) {
        problems_add(problems, &problem,
                     "the store is out of reach or takes no writes, so finds go on and no silo expires, but nothing "
                     "can be changed: read the log of qvtd, and repair the store or the way to it");
    } else {
        problems_add(problems, &problem,
                     "the store has lost data, so finds use the last known silos until these have registered again");
    }
}

/* The error of a shared store may have its address, which readers must not learn. */
static const char *explain_failed_write(const struct store *store)
{
    const struct store_metrics *metrics = store_metrics(store);
    if (!store_is_shared(store)) {
        return metrics->failure.message;
    }
    return metrics->refusal[0] == '\0' ? "the log of qvtd says why" : metrics->refusal;
}

/* Only a write shows that a disk works again. A shared store is checked all the time, so an old failure says
 * nothing about it. If it renews no leases either, find_silent_store names the cause. */
static void find_refused_writes(struct problems *problems)
{
    const struct store *store = problems->cluster->api->options.store;
    const struct store_metrics *metrics = store_metrics(store);
    const int64_t age_us = store_monotonic_us(store) - metrics->failed_us;
    struct problem problem = {.kind = PROBLEM_KIND_STORE_REFUSES_WRITES,
                              .severity = SEVERITY_CRITICAL,
                              .subject = qvt_slice_text(problems->cluster->name)};

    if (metrics->failure.status != QVT_OK && (!store_is_shared(store) || age_us < SHARED_REFUSAL_US)) {
        problems_add(problems, &problem,
                     "the store takes no writes, so nobody can roll back or register a silo. The last write failed "
                     "%" PRId64 " s ago (%s): make room or repair the store, and the next write ends this problem",
                     age_us / 1000000, explain_failed_write(store));
    } else if (store_append_refusal(store)[0] != '\0' && replica_mirror_age_ms(problems->cluster->replica) == 0) {
        problems_add(problems, &problem,
                     "the store takes no writes, so nobody can roll back or register a silo. %s. Repair the store, and "
                     "the tracker goes on by itself",
                     store_append_refusal(store));
    } else if (store_disk(store)->is_full) {
        problem.severity = SEVERITY_WARNING;
        problems_add(problems, &problem,
                     "the disk of the database is full, so the tracker writes into a reserve of at most 4 MiB. When "
                     "that is used up, nobody can roll back or register a silo. Make room on the disk, and this "
                     "problem ends by itself");
    }
}

static void find_volatile_store(struct problems *problems)
{
    const char *volatility = store_volatility(problems->cluster->api->options.store);
    if (volatility == NULL) {
        return;
    }

    const struct problem problem = {.kind = PROBLEM_KIND_STORE_VOLATILE,
                                    .severity = SEVERITY_WARNING,
                                    .subject = qvt_slice_text(problems->cluster->name)};
    problems_add(problems, &problem, "%s. Until then, trackers refuse to start if this Redis is empty", volatility);
}

static void find_hung_disk(struct problems *problems, const struct store_disk *disk)
{
    if (disk->hung_s == 0) {
        return;
    }

    const struct problem problem = {.kind = PROBLEM_KIND_STORE_HANGS,
                                    .severity = SEVERITY_CRITICAL,
                                    .subject = qvt_slice_text(problems->cluster->name)};
    problems_add(problems, &problem,
                 "the disk of the database has not answered for %" PRIu32 " s. Finds go on, but nobody can roll back "
                 "or register a silo, and no silo expires. Repair the disk or its volume, and the tracker goes on by "
                 "itself. A restart does not help",
                 disk->hung_s);
}

/* The file is named after the cluster, so that the commands for several clusters do not overwrite each other's. */
static void find_deleted_file(struct problems *problems, const struct store_disk *disk)
{
    if (disk->mishaps.given_up == NULL) {
        return;
    }

    char file[sizeof "rescued-.json" + CLUSTER_NAME_MAX];
    (void)utf8_format(file, sizeof file, "rescued-%s.json", problems->cluster->name);

    const struct problem problem = {.kind = PROBLEM_KIND_STORE_DELETED,
                                    .severity = SEVERITY_CRITICAL,
                                    .subject = qvt_slice_text(problems->cluster->name),
                                    .command = {"snapshot save", .arguments = {qvt_slice_text(file)}}};
    problems_add(problems, &problem,
                 "%s. The tracker serves silos from its memory, but saves nothing, and refuses the changes of "
                 "operators. First save a snapshot of each cluster. Then restart the tracker. Unless you have put a "
                 "backup in place on purpose, restore this cluster with %s",
                 disk->mishaps.given_up,
                 ADVICE_TEXT(problems->cluster->name, "snapshot restore", .arguments = {qvt_slice_text(file)}));
}

void problems_of_store(struct problems *problems)
{
    const struct store_disk *disk = store_disk(problems->cluster->api->options.store);
    find_silent_store(problems);
    find_refused_writes(problems);
    find_hung_disk(problems, disk);
    find_deleted_file(problems, disk);
    find_volatile_store(problems);
}

/* Only the operator knows the file, so nobody can paste the command. That is why it is part of the text. */
void problems_of_lost_store(struct problems *problems)
{
    const int64_t lost_us = mirror_lost_store_us(problems->mirror, problems->wall_us);
    if (lost_us == 0) {
        return;
    }

    /* If the search has found callers without a silo, a lost policy is the likely cause, and must come first. */
    const bool costs_calls = problems->counts[SEVERITY_CRITICAL][PROBLEM_KIND_CALLERS_UNSERVED] > 0;
    const struct problem problem = {.kind = PROBLEM_KIND_STORE_LOST,
                                    .severity = costs_calls ? SEVERITY_CRITICAL : SEVERITY_WARNING,
                                    .subject = qvt_slice_text(problems->cluster->name)};
    problems_add(problems, &problem,
                 "the store has lost its data: running silos came back to an empty store %" PRId64
                 " min ago. Policies, state floors and cordons are missing until you restore a backup from "
                 "before the loss with %s",
                 (problems->wall_us - lost_us) / 60000000,
                 ADVICE_TEXT(problems->cluster->name, "snapshot restore", .arguments = {qvt_slice_text("FILE")}));
}
