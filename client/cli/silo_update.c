/* qvtctl silo update; and silo cordon, stage and uncordon, which are `silo update --scheduling` by name */
#include <string.h>

#include "client/cli/ask.h"
#include "client/cli/host_port.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/commands/silo.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

typedef Quark__Version__V1__SiloInfo silo_info;
typedef Quark__Version__V1__SiloInfo__LabelsEntry label_entry;
typedef Quark__Version__V1__UpdateSiloRequest update_request;

static const struct flag update_flags[] = {
    {"--status", "joining|active|shutting_down|dead", "the new status; it only moves forward", .field = "silo.status"},
    {"--scheduling", "schedulable|staged|cordoned|draining", "which callers get the silo", .field = "silo.scheduling"},
    {"--label", "KEY=VALUE", "set a label; may be repeated", .field = "silo.labels"},
    {"--remove-label", "KEY", "remove a label; may be repeated", .field = "silo.labels"},
    {"--address", "ADDR[:PORT]", "where callers reach the silo", .field = "silo.address"},
    {"--port", "PORT", "the port where callers reach the silo", .field = "silo.port", .max = 65535},
    AUDIT_FLAGS,
    {.name = NULL},
};

/* A label of --remove-label has no value. */
static bool is_removed(const silo_info *flags, const char *key)
{
    for (size_t i = 0; i < flags->n_labels; i++) {
        if (flags->labels[i]->value == NULL && strcmp(flags->labels[i]->key, key) == 0) {
            return true;
        }
    }
    return false;
}

/* An update replaces all labels. Those that the silo has come first, because the last one of a key counts. */
static void merge_labels(struct arena *memory, update_request *request, const silo_info *before)
{
    silo_info *flags = request->silo;
    label_entry **merged = command_alloc(memory, (before->n_labels + flags->n_labels) * sizeof *merged);
    size_t count = 0;
    for (size_t i = 0; i < before->n_labels + flags->n_labels; i++) {
        label_entry *label = i < before->n_labels ? before->labels[i] : flags->labels[i - before->n_labels];
        if (!is_removed(flags, label->key)) {
            merged[count++] = label;
        }
    }
    flags->labels = merged;
    flags->n_labels = count;
    if (request->if_match[0] == '\0') {
        request->if_match = before->etag;
    }
}

static enum exit_code update_on(struct session *session, const struct invocation *invocation)
{
    update_request *request = (update_request *)invocation->request;
    if (request->silo->n_labels > 0) {
        Quark__Version__V1__GetSiloRequest get;
        ProtobufCMessage *answer;
        qvt_error error;
        quark__version__v1__get_silo_request__init(&get);
        get.cluster = request->cluster;
        get.silo_id = request->silo_id;
        if (session_call(session, METHOD(GET_SILO), &get.base, &quark__version__v1__get_silo_response__descriptor,
                         &answer, &error) != QVT_OK) {
            return report_error(&error);
        }
        merge_labels(invocation->memory, request, ((Quark__Version__V1__GetSiloResponse *)answer)->silo);
    }
    return ask_on(session, &invocation->command->question, invocation->request);
}

static enum exit_code update(const struct invocation *invocation)
{
    struct session session;
    if (((const update_request *)invocation->request)->silo == NULL) {
        return report(EXIT_USAGE, "nothing to update: give --scheduling, --status, --label, --address or --port");
    }
    enum exit_code code = host_port_split(invocation, ((const update_request *)invocation->request)->silo);
    code = code == EXIT_DONE ? session_open(&session, invocation->settings) : code;
    if (code == EXIT_DONE) {
        code = update_on(&session, invocation);
        session_close(&session);
    }
    return code;
}

static enum exit_code schedule(const struct invocation *invocation)
{
    *(int *)place_of(invocation->memory, invocation->request, "silo.scheduling").member = invocation->command->preset;
    return update(invocation);
}

static enum exit_code show(const void *message)
{
    return silo_show(((const Quark__Version__V1__UpdateSiloResponse *)message)->silo);
}

const struct command command_silo_update = {
    .words = "silo update",
    .argument = "SILO-ID",
    .summary = "Change status, scheduling, labels or address of a silo",
    .details =
        "Changes only what you name with a flag. If somebody else changes the silo while you change its labels, the\n"
        "command fails and changes nothing.\n"
        "example: qvtctl silo update orders-1 --scheduling cordoned --label rack=7 --why 'disk is failing'\n",
    .flags = update_flags,
    .question = {QUESTION(UPDATE_SILO, update_silo), NULL, show},
    .argument_field = "silo_id",
    .run = update,
};

/* What the commands by name have in common. */
#define SCHEDULES(value)                                                                                               \
    .argument = "SILO-ID", .flags = command_audit_flags, .question = {QUESTION(UPDATE_SILO, update_silo), NULL, show}, \
    .argument_field = "silo_id", .preset = QUARK__VERSION__V1__SCHEDULING__SCHEDULING_##value, .run = schedule

const struct command command_silo_cordon = {
    .words = "silo cordon",
    .summary = "Keep new actors away from a silo; it keeps its own",
    .details = "This holds until `qvtctl silo uncordon`, even if the silo registers again.\n",
    SCHEDULES(CORDONED),
};

const struct command command_silo_stage = {
    .words = "silo stage",
    .summary = "Offer a silo only to callers that ask for exactly its version",
    .details = "This holds until `qvtctl silo uncordon`, even if the silo registers again.\n",
    SCHEDULES(STAGED),
};

const struct command command_silo_uncordon = {
    .words = "silo uncordon",
    .summary = "Offer a silo to all compatible callers again",
    .details = "Ends cordon, stage and drain.\n",
    SCHEDULES(SCHEDULABLE),
};
