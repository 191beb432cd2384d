#include "tests/simulation/policy_admin.h"

#include <string.h>

#include "tests/simulation/names.h"
#include "tests/simulation/operator_writes.h"
#include "tests/simulation/world.h"

enum { CALL_TIMEOUT_US = 900000, RETRY_FOR_US = 5000000 };

static int64_t now(const struct policy_admin *admin)
{
    return admin->world->timeline.now_us;
}

static void schedule_next_call(struct policy_admin *admin, int64_t least_us, int64_t most_us)
{
    timeline_schedule(&admin->world->timeline, &admin->next,
                      now(admin) + dice_between(&admin->world->dice, least_us, most_us));
}

/* Keeps the newest position. Revisions of different store ids cannot be compared, so another store id always wins. */
static void note_position(struct policy_admin *admin, const struct position *position)
{
    bool other = strcmp(position->store_id, admin->seen.store_id) != 0;
    if (other || position->revision > admin->seen.revision) {
        admin->seen = *position;
    }
}

/* Pauses all writers for 8 to 18 s, because trackers remove a deleted cluster's data only after a time without
 * writes. */
static void pause_all_writers(struct world *world)
{
    int64_t quiet_us = dice_between(&world->dice, 8000000, 18000000);
    world->quiet_until_us = world->timeline.now_us + quiet_us;
    for (unsigned i = 0; !world->has_homes && i < world->silo_count; i++) {
        silo_kill(&world->silos[i], quiet_us + dice_between(&world->dice, 0, 100000));
    }
}

static void on_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct policy_admin *admin = data;
    unsigned record = args->key[0] == '\0' ? 0 : 1;
    admin->call = NULL;

    char name[CALL_NAME_MAX];
    world_trace(admin->world, "admin %s: %s %s", name_of_call(args, name), qvt_status_text(reply->status),
                reply->reason);

    bool unknown = reply->status == QVT_UNAVAILABLE || reply->status == QVT_DEADLINE_EXCEEDED;
    if (unknown && now(admin) < admin->gives_up_us) {
        admin->endpoint = dice_roll(&admin->world->dice, admin->world->tracker_count);
        schedule_next_call(admin, 20000, 300000);
        return;
    }

    admin->args.key[0] = '?'; /* The key "?" means that no request needs a retry. */
    if (args->kind == CALL_DELETE_CLUSTER && reply->status == QVT_OK && dice_per_mille(&admin->world->dice, 700)) {
        pause_all_writers(admin->world);
    }

    const bool writes_policy = args->kind == CALL_SET_POLICY || args->kind == CALL_DELETE_POLICY;
    if (reply->status == QVT_OK && writes_policy && reply->position.revision > 0 &&
        position_equal(&reply->position, &admin->world->store.primary.head)) {
        operator_writes_note_policy(&admin->world->decisions, qvt_slice_text(record == 0 ? "" : "A"));
    }

    if (reply->status == QVT_OK) {
        note_position(admin, &reply->position);
        memcpy(admin->etags[record], reply->etag, sizeof reply->etag);
    } else if (strcmp(reply->reason, "HISTORY_LOST") == 0) {
        admin->seen = (struct position){.revision = 0};
    }
    schedule_next_call(admin, 10000, 1500000 * (int64_t)admin->world->time_scale);
}

static void choose_request(struct policy_admin *admin)
{
    static const enum call_kind kinds[] = {CALL_SET_POLICY, CALL_SET_POLICY, CALL_DELETE_POLICY,
                                           CALL_GET_POLICY, CALL_GET_POLICY, CALL_GET_SILO};
    struct world *world = admin->world;
    struct call_args *args = &admin->args;
    *args = (struct call_args){.kind = kinds[dice_roll(&world->dice, sizeof kinds / sizeof kinds[0])]};
    admin->endpoint = dice_roll(&world->dice, world->tracker_count);
    admin->gives_up_us = now(admin) + RETRY_FOR_US;

    if (world->deletes && !world->faults_are_over && dice_per_mille(&world->dice, 60)) {
        args->kind = CALL_DELETE_CLUSTER;
        return;
    }

    if (args->kind == CALL_GET_SILO) {
        world_pick_silo(world, args->key);
    } else if (dice_per_mille(&world->dice, 500)) {
        args->key[0] = 'A';
    }

    if (call_is_write(args)) {
        const char *etag = admin->etags[args->key[0] == '\0' ? 0 : 1];
        world_make_request_id(world, args->request_id);
        args->port = (uint32_t)(world->requests % 4);
        if (dice_per_mille(&world->dice, 600) && etag[0] != '\0') {
            memcpy(args->if_match, etag, sizeof args->if_match);
            log_judge_note_conditional_write(&world->log_judge, args);
        }
    } else if (dice_per_mille(&world->dice, 700)) {
        args->min_position = admin->seen;
    } else {
        args->linearizable = dice_per_mille(&world->dice, 500);
    }
}

static void send_next_request(struct event *event)
{
    struct policy_admin *admin = LIST_ENTRY(event, struct policy_admin, next);
    if (admin->args.key[0] == '?') {
        if (admin->world->is_ending) {
            return;
        }
        if (now(admin) < admin->world->quiet_until_us) {
            timeline_schedule(&admin->world->timeline, &admin->next, admin->world->quiet_until_us);
            return;
        }
        choose_request(admin);
    }
    admin->call = call_new(admin->world, &admin->world->trackers[admin->endpoint], &admin->args, CALL_TIMEOUT_US,
                           on_reply, admin);
}

void policy_admin_init(struct policy_admin *admin, struct world *world)
{
    *admin = (struct policy_admin){.world = world};
    admin->args.key[0] = '?';
    admin->next = (struct event){.index = EVENT_NONE, .run = send_next_request};
    schedule_next_call(admin, 500000, 4000000);
}

static void on_final_write_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct policy_admin *admin = data;
    (void)args;
    admin->call = NULL;
    if (reply->status != QVT_OK) {
        world_report_broken_rule(admin->world, "a write through r%u is answered %s %s when nothing is wrong",
                                 admin->endpoint, qvt_status_text(reply->status), reply->reason);
    }
}

void policy_admin_check_write(struct policy_admin *admin, unsigned tracker)
{
    call_cancel(admin->call);
    timeline_cancel(&admin->world->timeline, &admin->next);
    admin->endpoint = tracker;
    admin->args = (struct call_args){.kind = CALL_SET_POLICY, .key = "A", .port = 5000 + tracker};
    world_make_request_id(admin->world, admin->args.request_id);
    admin->call = call_new(admin->world, &admin->world->trackers[tracker], &admin->args, RETRY_FOR_US,
                           on_final_write_reply, admin);
}
