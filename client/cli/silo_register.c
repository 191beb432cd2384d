/* qvtctl silo register */
#include <inttypes.h>
#include <stdio.h>

#include "client/cli/ask.h"
#include "client/cli/host_port.h"
#include "client/cli/output/show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

static const struct flag flags[] = {
    {"--type", "TYPE=VERSION", "an actor type and its version; may be repeated", .field = "silo.actor_type_versions",
     .takes_types = true},
    {"--address", "ADDR[:PORT]", "where callers reach the silo", .field = "silo.address"},
    {"--port", "PORT", "the port, if --address has none", .field = "silo.port", .max = 65535},
    {"--ttl", "DURATION",
     "the lease time: how long the silo lives without a heartbeat (15s); qvtd --max-lease-ttl limits it",
     .field = "silo.lease_ttl"},
    {"--label", "KEY=VALUE", "a label; may be repeated", .field = "silo.labels"},
    {"--region", "REGION", "the silo's region", .field = "silo.region_id"},
    {"--zone", "ZONE", "the silo's zone", .field = "silo.zone_id"},
    {"--build", "ID", "the silo's build", .field = "silo.build_id"},
    AUDIT_FLAGS,
    {.name = NULL},
};

static enum exit_code show(const void *message)
{
    const Quark__Version__V1__SiloInfo *silo = ((const Quark__Version__V1__RegisterSiloResponse *)message)->silo;
    char room[24];
    if (silo != NULL && silo->lease_ttl != NULL) {
        printf("registered, incarnation %" PRIu64 ", alive for %s without a heartbeat\n", silo->incarnation,
               show_duration(silo->lease_ttl, room));
    }
    return EXIT_DONE;
}

static enum exit_code run(const struct invocation *invocation)
{
    const Quark__Version__V1__RegisterSiloRequest *request = (const void *)invocation->request;
    enum exit_code code = host_port_split(invocation, request->silo);
    return code == EXIT_DONE ? ask(invocation->settings, &invocation->command->question, invocation->request) : code;
}

const struct command command_silo_register = {
    .words = "silo register",
    .argument = "SILO-ID",
    .summary = "Register a silo with the versions it serves",
    .details = "If the silo is already registered, this replaces its address, port, versions and labels. qvtctl does "
               "not renew the\n"
               "lease. The silo becomes DEAD after --ttl unless something sends heartbeats (qvtctl heartbeat).\n"
               "example: qvtctl silo register orders-1 --address 10.0.0.5:11111 --type Order=2.1.0 --ttl 10m\n",
    .flags = flags,
    .question = {QUESTION(REGISTER_SILO, register_silo), NULL, show},
    .argument_field = "silo.silo_id",
    .run = run,
};
