#include "tests/simulation/names.h"

#include <stdio.h>
#include <string.h>

static const char UNKNOWN[] = "?";

static const char *name_of_value(const ProtobufCEnumDescriptor *type, int value)
{
    const ProtobufCEnumValue *found = protobuf_c_enum_descriptor_get_value(type, value);
    if (found == NULL) {
        return UNKNOWN;
    }

    /* The first name of each enum is the common prefix, followed by UNSPECIFIED. */
    const size_t prefix_len = strlen(type->values[0].name) - strlen("UNSPECIFIED");
    return found->name + prefix_len;
}

static const char *name_of_method(enum call_kind kind)
{
    switch (kind) {
    case CALL_REGISTER: return "RegisterSilo";
    case CALL_VERSIONS: return "RegisterSiloVersions";
    case CALL_UPDATE: return "UpdateSilo";
    case CALL_UNREGISTER: return "UnregisterSilo";
    case CALL_HEARTBEAT: return "Heartbeat";
    case CALL_SET_POLICY: return "SetPolicy";
    case CALL_DELETE_POLICY: return "DeletePolicy";
    case CALL_DELETE_CLUSTER: return "DeleteCluster";
    case CALL_END_MOVES: return "EndMoves";
    case CALL_MOVE_ACTOR: return "MoveActor";
    case CALL_START_ROLLOUT: return "StartRollout";
    case CALL_CONTROL_ROLLOUT: return "ControlRollout";
    case CALL_CONTROL_BUILD: return "ControlBuild";
    case CALL_DRAIN: return "DrainSilo";
    case CALL_CANCEL_DRAIN: return "CancelDrain";
    case CALL_GET_SILO: return "GetSilo";
    case CALL_GET_POLICY: return "GetPolicy";
    case CALL_FIND: return "FindCompatibleSilos";
    case CALL_GET_ROUTES: return "GetRoutes";
    case CALL_CHECK_STOP: return "CheckStop";
    case CALL_LIST_VERSIONS: return "ListVersions";
    case CALL_LIST_SERVICES: return "ListServices";
    case CALL_CHECK_READY: return "CheckSiloReady";
    }
    return UNKNOWN;
}

const char *name_of_call(const struct call_args *args, char out[CALL_NAME_MAX])
{
    const char *method = name_of_method(args->kind);
    if (args->kind == CALL_CONTROL_ROLLOUT) {
        (void)snprintf(out, CALL_NAME_MAX, "%s %s", method,
                       name_of_value(&quark__version__v1__rollout_action__descriptor, args->action));
    } else if (args->kind == CALL_CONTROL_BUILD) {
        (void)snprintf(out, CALL_NAME_MAX, "%s %s", method,
                       name_of_value(&quark__version__v1__build_action__descriptor, args->action));
    } else {
        (void)snprintf(out, CALL_NAME_MAX, "%s", method);
    }
    return out;
}

const char *name_of_change_event(int event)
{
    return name_of_value(&quark__version__v1__change_event__descriptor, event);
}

const char *name_of_rollout_state(int state)
{
    return name_of_value(&quark__version__v1__rollout_state__descriptor, state);
}

const char *name_of_silo_status(int status)
{
    return name_of_value(&quark__version__v1__silo_status__descriptor, status);
}

const char *name_of_standing(int standing)
{
    return name_of_value(&quark__version__v1__standing__descriptor, standing);
}

const char *name_of_watch_event(const watch_response *response)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(response->base.descriptor, (unsigned)response->event_case);
    return field == NULL ? UNKNOWN : field->name;
}
