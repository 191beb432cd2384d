#include "client/lib/codec/watch_message.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "base/wire.h"
#include "quark/version/v1/change.fields.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "tests/support/alloc.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/watch_answers.h"

#define STORE "0123456789abcdef0123456789abcdef"

static struct arena arena;
static struct watch_message message;

/* Decodes the bytes into the message; the arena lives until release. */
static qvt_status decode(const struct buf *wire)
{
    arena_init(&arena, 1 << 20);
    return watch_message_decode(&message, buf_slice(wire), &arena, NULL);
}

static void release(struct buf *wire)
{
    arena_deinit(&arena);
    buf_deinit(wire);
}

static void expect_silo(const qvt_silo_info *silo, const char *silo_id)
{
    CU_ASSERT_PTR_NOT_NULL_FATAL(silo);
    EXPECT_TEXT(silo->silo_id, silo_id);
    EXPECT_TEXT(silo->address, "10.0.0.1");
    EXPECT_TEXT(silo->region_id, "eu");
    EXPECT_TEXT(silo->zone_id, "eu-1");
    EXPECT_TEXT(silo->shard_group_id, "");
    EXPECT_TEXT(silo->build_id, "build-9");
    EXPECT_TEXT(silo->etag, "4.0");
    EXPECT_EQUAL(silo->incarnation, UINT64_MAX);
    EXPECT_EQUAL(silo->port, 65535);
    CU_ASSERT(silo->suspect);
    CU_ASSERT(silo->unhealthy);
    EXPECT_EQUAL(silo->status, QVT_SILO_STATUS_ACTIVE);
    EXPECT_EQUAL(silo->scheduling, QVT_SCHEDULING_CORDONED);
    EXPECT_EQUAL(silo->lease_ttl_ms, 15000);
    EXPECT_EQUAL(silo->deploy_epoch, 3);
    EXPECT_EQUAL(silo->mod_revision, 4);
    EXPECT_EQUAL(silo->registered_at_us, 1700000000000005);
    EXPECT_EQUAL_FATAL(silo->label_count, 2);
    EXPECT_TEXT(silo->labels[0].name, "rack");
    EXPECT_TEXT(silo->labels[0].value, "7");
    EXPECT_TEXT(silo->labels[1].name, "");
    EXPECT_EQUAL_FATAL(silo->version_count, 1);
    EXPECT_TEXT(silo->versions[0].actor_type, "Order");
}

static void record_of_a_silo_shows_every_field(void)
{
    struct buf wire = BUF_INIT;
    answer_watch_silo(&wire, "a", "1.0.0");
    EXPECT_EQUAL_FATAL(decode(&wire), QVT_OK);
    EXPECT_EQUAL(message.event, WATCH_RECORD);
    CU_ASSERT_FALSE(message.has_position);
    EXPECT_EQUAL(message.record.kind, QVT_RECORD_SILO);
    CU_ASSERT_PTR_NULL(message.record.policy);
    EXPECT_TEXT(message.record.key, "a");
    expect_silo(message.record.silo, "a");
    EXPECT_TEXT(message.record.silo->versions[0].version, "1.0.0");
    release(&wire);
}

static void record_of_a_policy_shows_every_field_and_its_defaults(void)
{
    struct buf wire = BUF_INIT;
    answer_watch_policy(&wire, "Order");
    EXPECT_EQUAL_FATAL(decode(&wire), QVT_OK);

    EXPECT_EQUAL(message.record.kind, QVT_RECORD_POLICY);
    CU_ASSERT_PTR_NULL(message.record.silo);
    const qvt_policy *policy = message.record.policy;
    CU_ASSERT_PTR_NOT_NULL_FATAL(policy);

    EXPECT_TEXT(policy->actor_type, "Order");
    EXPECT_TEXT(policy->range, "^2.1");
    EXPECT_TEXT(policy->ramp_target_version, "2.2.0");
    EXPECT_TEXT(policy->etag, "6.0");
    EXPECT_EQUAL(policy->mode, QVT_COMPATIBILITY_RANGE);
    EXPECT_EQUAL(policy->selector, QVT_SELECTOR_RAMP);
    CU_ASSERT(policy->has_ramp);
    EXPECT_EQUAL(policy->ramp_basis_points, 500);
    EXPECT_EQUAL(policy->min_ready, 2);
    EXPECT_EQUAL(policy->mod_revision, 6);
    release(&wire);
}

static void record_of_a_setting_shows_every_field(void)
{
    struct buf wire = BUF_INIT;
    answer_watch_setting(&wire, "expiry_paused");
    EXPECT_EQUAL_FATAL(decode(&wire), QVT_OK);
    const qvt_setting *setting = message.record.setting;
    CU_ASSERT_PTR_NOT_NULL_FATAL(setting);
    EXPECT_TEXT(setting->name, "expiry_paused");
    EXPECT_TEXT(setting->text, "twelve");
    EXPECT_TEXT(setting->etag, "7.0");
    EXPECT_EQUAL(setting->number, 12);
    EXPECT_EQUAL(setting->mod_revision, 7);
    release(&wire);
}

static void state_of_an_actor_type_comes_beside_its_record(void)
{
    struct buf wire = BUF_INIT;
    answer_watch_state(&wire, "Order", "1.0.0", "2.0.0");
    EXPECT_EQUAL_FATAL(decode(&wire), QVT_OK);
    EXPECT_EQUAL(message.record.kind, QVT_RECORD_ACTOR_TYPE);
    CU_ASSERT(message.record.silo == NULL && message.record.policy == NULL && message.record.setting == NULL);
    EXPECT_EQUAL_FATAL(message.state_count, 1);
    const struct watched_state *state = message.states;
    EXPECT_TEXT(state->actor_type, "Order");
    EXPECT_TEXT(state->current_version, "1.0.0");
    EXPECT_TEXT(state->target_version, "2.0.0");
    EXPECT_EQUAL(state->rollout, 7);
    EXPECT_EQUAL(state->basis_points, 5000);
    EXPECT_EQUAL(state->state_floor, 3);
    EXPECT_EQUAL_FATAL(state->rolled_back_count, 1);
    CU_ASSERT(qvt_slice_equal(state->rolled_back[0], qvt_slice_text("1.5.0")));
    release(&wire);
}

static void record_of_a_later_tracker_is_unknown_and_has_no_value(void)
{
    struct buf wire = BUF_INIT;
    answer_watch_stranger(&wire);
    EXPECT_EQUAL_FATAL(decode(&wire), QVT_OK);
    EXPECT_EQUAL(message.event, WATCH_RECORD);
    EXPECT_EQUAL(message.record.kind, QVT_RECORD_UNKNOWN);
    EXPECT_TEXT(message.record.key, "k");
    CU_ASSERT(message.record.silo == NULL && message.record.policy == NULL && message.record.setting == NULL);
    release(&wire);
}

static void change_shows_its_step_its_puts_and_its_deletes(void)
{
    struct buf wire = BUF_INIT;
    answer_watch_change(&wire, STORE, 9, "a", "b");
    EXPECT_EQUAL_FATAL(decode(&wire), QVT_OK);

    const qvt_change *change = &message.change;
    EXPECT_EQUAL(message.event, WATCH_CHANGE);
    CU_ASSERT(message.has_position);
    EXPECT_EQUAL(message.position.revision, 9);
    EXPECT_TEXT(change->position.store_id, STORE);
    EXPECT_EQUAL(change->position.revision, 9);
    EXPECT_EQUAL(change->position.token, 99);
    EXPECT_EQUAL(change->previous_token, 88);
    EXPECT_EQUAL(change->event, QVT_CHANGE_SILO_REGISTERED);
    CU_ASSERT(change->ack_wanted);
    EXPECT_EQUAL(change->time_us, 1700000001000000);
    EXPECT_TEXT(change->who, "ops");
    EXPECT_TEXT(change->why, "test");
    EXPECT_TEXT(change->request_id, "r-1");

    EXPECT_EQUAL_FATAL(change->put_count, 1);
    expect_silo(change->puts[0].silo, "a");
    EXPECT_EQUAL_FATAL(change->delete_count, 1);
    EXPECT_EQUAL(change->deletes[0].kind, QVT_RECORD_SILO);
    EXPECT_TEXT(change->deletes[0].key, "b");
    release(&wire);
}

static void events_without_content_are_recognized_by_their_tag(void)
{
    struct buf end = BUF_INIT, progress = BUF_INIT, nothing = BUF_INIT;
    answer_watch_end(&end, STORE, 5);
    EXPECT_EQUAL_FATAL(decode(&end), QVT_OK);
    EXPECT_EQUAL(message.event, WATCH_WALK_END);
    EXPECT_EQUAL(message.position.revision, 5);
    release(&end);
    answer_watch_progress(&progress, STORE, 6);
    EXPECT_EQUAL_FATAL(decode(&progress), QVT_OK);
    EXPECT_EQUAL(message.event, WATCH_PROGRESS);
    EXPECT_EQUAL(message.position.token, 66);
    release(&progress);
    EXPECT_EQUAL_FATAL(decode(&nothing), QVT_OK);
    EXPECT_EQUAL(message.event, WATCH_UNKNOWN);
    CU_ASSERT_FALSE(message.has_position);
    release(&nothing);
}

static void no_prefix_of_a_message_is_taken_for_more_than_it_is(void)
{
    struct buf wire = BUF_INIT;
    answer_watch_change(&wire, STORE, 9, "a", "b");
    for (size_t len = 0; len < wire.len; len++) {
        struct buf prefix = {wire.data, len, len};
        qvt_status status = decode(&prefix);
        CU_ASSERT(status == QVT_INTERNAL || message.event == WATCH_UNKNOWN);
        arena_deinit(&arena);
    }
    buf_deinit(&wire);
}

static void every_failing_allocation_is_a_status_and_leaks_nothing(void)
{
    struct buf wire = BUF_INIT;
    unsigned long nth = 1;
    answer_watch_change(&wire, STORE, 9, "a", "b");
    for (;; nth++) {
        alloc_fail_at(nth);
        qvt_status status = decode(&wire);
        arena_deinit(&arena);
        bool failed = alloc_failed();
        EXPECT_EQUAL(status, failed ? QVT_NO_MEMORY : QVT_OK);
        if (!failed) {
            break;
        }
    }
    alloc_fail_at(0);
    EXPECT_COMPARE(nth, >, 1);
    buf_deinit(&wire);
}

static void message_that_costs_too_much_is_refused(void)
{
    struct buf wire = BUF_INIT;
    struct arena small;
    answer_watch_change(&wire, STORE, 9, "a", "b");
    arena_init(&small, 64);
    EXPECT_EQUAL(watch_message_decode(&message, buf_slice(&wire), &small, NULL), QVT_NO_MEMORY);
    arena_deinit(&small);
    buf_deinit(&wire);
}

static void put_that_is_a_number_is_refused(void)
{
    struct buf change = BUF_INIT, wire = BUF_INIT;
    /* The bytes of this number would be a valid record, which names its kind four times. */
    const uint64_t kinds = UINT64_C(0x0001000100010001) * (RECORD_KIND_ROLLOUT << 8 | RECORD_FIELD_KIND << 3);
    EXPECT_EQUAL(wire_put_fixed64(&change, CHANGE_FIELD_PUTS, kinds), QVT_OK);
    EXPECT_EQUAL(wire_put_bytes(&wire, WATCH_RESPONSE_FIELD_CHANGE, buf_slice(&change)), QVT_OK);

    EXPECT_EQUAL(decode(&wire), QVT_INTERNAL);
    buf_deinit(&change);
    release(&wire);
}

SUITE_MAIN("client/watch_message", SUITE_CASE(record_of_a_silo_shows_every_field),
           SUITE_CASE(record_of_a_policy_shows_every_field_and_its_defaults),
           SUITE_CASE(record_of_a_setting_shows_every_field),
           SUITE_CASE(state_of_an_actor_type_comes_beside_its_record),
           SUITE_CASE(record_of_a_later_tracker_is_unknown_and_has_no_value),
           SUITE_CASE(change_shows_its_step_its_puts_and_its_deletes),
           SUITE_CASE(events_without_content_are_recognized_by_their_tag),
           SUITE_CASE(no_prefix_of_a_message_is_taken_for_more_than_it_is),
           SUITE_CASE(every_failing_allocation_is_a_status_and_leaks_nothing),
           SUITE_CASE(message_that_costs_too_much_is_refused), SUITE_CASE(put_that_is_a_number_is_refused))
