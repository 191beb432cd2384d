#include "client/cli/run/homed.h"

#include "client/cli/command.h"

/* libqvt asks for these functions. It never calls them, because the wrapper posts no message. */

static qvt_status restore(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)actor, (void)state;
    return QVT_INTERNAL;
}

static qvt_status handle(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)actor, (void)message;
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

static void on_held(void *file, const qvt_held_slots *held)
{
    slots_file_set(file, held);
}

qvt_homes_options homed_options(struct arena *memory, const qvt_silo_options *silo, struct slots_file *file)
{
    /* Only a program that reads the file stops with the lease. */
    const qvt_without_lease without_lease = file != NULL ? QVT_WITHOUT_LEASE_STOP : QVT_WITHOUT_LEASE_CONTINUE;
    qvt_homed_type *types = command_alloc(memory, silo->version_count * sizeof *types);
    qvt_homes_options options = QVT_HOMES_OPTIONS_INIT;
    for (size_t i = 0; i < silo->version_count; i++) {
        types[i] = (qvt_homed_type){silo->versions[i].actor_type, without_lease, restore, handle, save, end};
    }
    options.types = types;
    options.type_count = silo->version_count;
    options.peer_listen = "127.0.0.1:0"; /* a slot without actors moves without a call to its target */
    options.on_held = file != NULL ? on_held : NULL;
    options.data = file;
    return options;
}
