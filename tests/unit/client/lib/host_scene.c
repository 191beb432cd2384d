#include "tests/unit/client/lib/host_scene.h"

#include <stdio.h>

struct scene scene;
static char story[1024];
static char names[][2] = {[S] = "S", [T] = "T"};

static void note(const char *silo, const char *what, const char *detail)
{
    const size_t len = strlen(story);
    snprintf(story + len, sizeof story - len, "%s%s:%s%s", len > 0 ? " " : "", silo, what, detail);
}

static void run_during_call(void)
{
    void (*const during_call)(void) = scene.during_call;
    scene.during_call = NULL;
    if (during_call != NULL) {
        during_call();
    }
}

static qvt_status restore(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    note(actor->data, state == NULL ? "load" : "unpack", "");
    run_during_call();
    if (state != NULL) {
        EXPECT_EQUAL(state->bytes.len, scene.state_bytes);
        EXPECT_TEXT(state->etag, "e7");
        EXPECT_EQUAL(state->schema, 3);
    }
    const qvt_status status = state == NULL ? scene.load_status : scene.unpack_status;
    scene.objects += status == QVT_OK;
    return status;
}

static qvt_status handle(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    const char *text = message->timer != NULL ? message->timer : (const char *)message->bytes.data;
    note(actor->data, text, "");
    run_during_call();
    if (strcmp(text, "timer") == 0 || strcmp(text, "tick") == 0) {
        return qvt_homed_set_timer(actor, "fired", 1000, strcmp(text, "tick") == 0 ? 1000 : 0);
    }
    if (strcmp(text, "cancel") == 0) {
        qvt_homed_cancel_timer(actor, "fired");
    } else if (strcmp(text, "retire") == 0) {
        qvt_homed_retire(actor);
    }
    return strcmp(text, "conflict") == 0 ? QVT_ABORTED : QVT_OK;
}

static qvt_status save(qvt_homed_actor *actor)
{
    static char bytes[3 << 20];
    const qvt_homed_state state = {qvt_slice_make(bytes, scene.state_bytes), "e7", 3};
    note(actor->data, "save", "");
    run_during_call();
    return scene.save_status != QVT_OK ? scene.save_status : qvt_homed_pack(actor, &state);
}

static void end(qvt_homed_actor *actor)
{
    note(actor->data, "end", "");
    scene.objects--;
}

static int64_t read_clock(void *data)
{
    (void)data;
    return scene.now_us;
}

static void wake(void *data)
{
    (void)data;
}

/* Each chunk arrives twice. */
static void send_chunk(void *data, uint64_t target, const struct chunk *chunk)
{
    uint64_t received;
    (void)data;
    if (scene.chunks_until_silence > 0 && --scene.chunks_until_silence == 0) {
        return;
    }
    if (!scene.is_cut && host_receive(scene.hosts[target], chunk, &received, NULL) == QVT_OK) {
        EXPECT_EQUAL(host_receive(scene.hosts[target], chunk, &received, NULL), QVT_OK);
        host_chunk_taken(scene.hosts[chunk->sender], &chunk->move, received);
    } else {
        (void)host_chunk_failed(scene.hosts[chunk->sender], &chunk->move);
    }
}

static void ping(void *data, uint64_t target)
{
    host_ping_ended(scene.hosts[data == names[S] ? S : T], target, !scene.is_cut);
}

static void end_move(void *data, const struct move_name *move, enum proto_move_failure failure)
{
    (void)move;
    scene.failure = failure;
    note(data, failure != MOVE_FAILURE_UNSPECIFIED ? "give-up" : "release", "");
}

static void report_reached(void *data, const char *actor_type, uint64_t target)
{
    (void)actor_type;
    note(data, "reached-", names[target]);
}

static void note_dropped_state(void *data, const struct move_name *move)
{
    (void)move;
    note(data, "state-dropped", "");
}

static void give_back(void *data, const qvt_returned_message *message, uint64_t holder)
{
    note(data,
         message->has_travelled ? "travelled-"
         : holder != 0          ? "moved-"
                                : "returned-",
         (const char *)message->bytes.data);
}

static void note_call(void *data, struct host_outcome *outcome)
{
    (void)data;
    scene.ok += !outcome->call.failed;
    scene.failed += outcome->call.failed;
    scene.first_calls += outcome->is_first_call;
    scene.calls_after_move += outcome->call.has_moved;
}

void scene_begin(qvt_without_lease without_lease, const qvt_homes_options *given)
{
    static const struct clock clock = {read_clock, read_clock, NULL};
    static qvt_homed_type type = {"Order", QVT_WITHOUT_LEASE_STOP, restore, handle, save, end};
    qvt_homes_options options = given != NULL ? *given : (qvt_homes_options)QVT_HOMES_OPTIONS_INIT;
    scene = (struct scene){.now_us = 1, .state_bytes = 100};
    story[0] = '\0';
    type.without_lease = without_lease;
    options.types = &type;
    options.type_count = 1;
    for (int silo = S; silo <= T; silo++) {
        const struct host_driver driver = {&clock,    wake,           send_chunk,         ping,
                                           end_move,  report_reached, note_dropped_state, give_back,
                                           note_call, names[silo]};
        options.data = names[silo];
        EXPECT_EQUAL_FATAL(host_new(&scene.hosts[silo], &options, &driver), QVT_OK);
        CU_ASSERT_FALSE(host_registers(scene.hosts[silo]));
        CU_ASSERT(host_registered(scene.hosts[silo], (uint64_t)silo, "store", LEASE_US));
        see(silo, (struct home_slot){.holder = S, .term = 1});
    }
}

void scene_end(void)
{
    host_free(scene.hosts[S]);
    host_free(scene.hosts[T]);
    EXPECT_EQUAL(scene.objects, 0);
}

qvt_status post(int silo, const char *message)
{
    return host_post(scene.hosts[silo], "Order", "1", qvt_slice_text(message), NULL);
}

void see(int silo, struct home_slot record)
{
    const uint32_t slot = rollout_slot(qvt_slice_text("Order"), qvt_slice_text("1"));
    struct home_slot block[HOME_BLOCK_SLOTS] = {{.term = 0}};
    block[slot % HOME_BLOCK_SLOTS] = record;
    host_apply_block(scene.hosts[silo], "store", "Order", slot / HOME_BLOCK_SLOTS, block);
}

void see_links(int silo, const struct home_links *links)
{
    struct buf block = BUF_INIT;
    EXPECT_EQUAL(home_links_write(&block, links), QVT_OK);
    host_apply_links(scene.hosts[silo], "store", "Order", buf_slice(&block));
    buf_deinit(&block);
}

const char *run(void)
{
    static char told[sizeof story];
    do {
        (void)host_advance(scene.hosts[S]);
        (void)host_advance(scene.hosts[T]);
    } while (host_work(scene.hosts[S]) || host_work(scene.hosts[T]));
    memcpy(told, story, sizeof story);
    story[0] = '\0';
    return told;
}

bool is_story(const char *told, const char *wanted)
{
    if (strcmp(told, wanted) != 0) {
        fprintf(stderr, "\n  happened: %s\n  wanted:   %s\n", told, wanted);
    }
    return strcmp(told, wanted) == 0;
}
