/* Registers a silo in one trace, finds it in another, and unregisters it in none.
 * usage: traced TRACEPARENT TRACEPARENT; QVT_ENDPOINTS is where the tracker is. */
#include "qvt/qvt.h"

int main(int argc, char **argv)
{
    qvt_client *client;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.without_cache = true;
    options.default_timeout_ms = 60000;
    if (argc != 3 || qvt_client_new(&client, &options, NULL) != QVT_OK) {
        return 2;
    }
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    const qvt_actor_version version = {.actor_type = "Order", .version = "1.0.0"};
    silo.silo_id = "traced", silo.address = "127.0.0.1", silo.port = 1;
    silo.versions = &version, silo.version_count = 1;
    call.traceparent = argv[1];
    qvt_status registered = qvt_client_register(client, &silo, &call);

    qvt_find_request find = QVT_FIND_REQUEST_INIT;
    qvt_find_result *result = NULL;
    find.actor_type = version.actor_type;
    call.traceparent = argv[2];
    qvt_status found = qvt_client_find(&result, client, &find, &call);
    qvt_find_result_free(result);
    qvt_client_free(client);
    return registered == QVT_OK && found == QVT_OK ? 0 : 1;
}
