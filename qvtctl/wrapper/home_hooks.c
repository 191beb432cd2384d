#include "qvtctl/wrapper/home_hooks.h"

#include "qvtctl/cli/command.h"

/* libqvt asks for these functions. It never calls them, because the wrapper posts no message. */

static qvt_status restore(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)actor;
    (void)state;
    return QVT_INTERNAL;
}

static qvt_status handle(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)actor;
    (void)message;
    return QVT_INTERNAL;
}

static qvt_status save(qvt_homed_actor *actor)
{
    (void)actor;
    return QVT_INTERNAL;
}

static void end(qvt_homed_actor *actor)
{
    (void)actor;
}

static void on_returned(void *data, const qvt_returned_message *message)
{
    (void)data;
    (void)message;
}

static void on_held(void *data, const qvt_held_slots *held)
{
    const struct home_hooks *hooks = data;
    if (hooks->handover != NULL) {
        handover_on_held(hooks->handover, held);
    }
    if (hooks->file != NULL) {
        slots_file_set(hooks->file, held);
    }
}

static void on_move(void *data, const qvt_move *move)
{
    handover_on_move(((struct home_hooks *)data)->handover, move);
}

static qvt_status give_slot(void *data, const qvt_move *move, qvt_slice *state)
{
    return handover_give_slot(((struct home_hooks *)data)->handover, move, state);
}

static qvt_status take_slot(void *data, const qvt_move *move, qvt_slice state)
{
    return handover_take_slot(((struct home_hooks *)data)->handover, move, state);
}

static bool keep_slots(void *data, const char *actor_type, const uint8_t *busy, uint8_t *kept)
{
    return handover_keep_slots(((struct home_hooks *)data)->handover, actor_type, busy, kept);
}

qvt_homes_options home_hooks_make_options(struct arena *memory, const qvt_silo_options *silo, struct home_hooks *hooks)
{
    /* Only a program that reads the file stops with the lease. */
    const qvt_without_lease without_lease = hooks->file != NULL ? QVT_WITHOUT_LEASE_STOP : QVT_WITHOUT_LEASE_CONTINUE;
    qvt_homed_type *types = command_alloc(memory, silo->version_count * sizeof *types);
    qvt_homes_options options = QVT_HOMES_OPTIONS_INIT;

    for (size_t i = 0; i < silo->version_count; i++) {
        types[i] = (qvt_homed_type){silo->versions[i].actor_type, without_lease, restore, handle, save, end};
    }

    options.types = types;
    options.type_count = silo->version_count;
    options.on_returned = on_returned;
    options.on_held = on_held;
    options.data = hooks;
    if (hooks->handover != NULL) {
        options.on_move = on_move;
        options.give_slot = give_slot;
        options.keep_slots = keep_slots;
        options.take_slot = hooks->handover->take != NULL ? take_slot : NULL;
    }

    /* Nobody calls a silo whose slots have no state. */
    options.peer_listen = hooks->handover != NULL ? NULL : "127.0.0.1:0";
    return options;
}
