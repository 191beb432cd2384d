/* The methods about services. ListServices fails for a bad name or page token. server/propose makes all refusals of
 * writes. */
#include "base/check.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/mirror/rollouts/service.h"
#include "server/api/handlers.h"
#include "server/api/page.h"
#include "server/api/problems/problems.h"
#include "server/api/write.h"

static qvt_status list_services(struct read *read, const void *message, qvt_error *error)
{
    const Quark__Version__V1__ListServicesRequest *request = message;
    const qvt_slice only = qvt_slice_text(request->name);
    struct page page;
    if (only.len > 0) {
        QVT_TRY(validate_service(only, "name", error));
    }
    QVT_TRY(
        page_begin(&page, read, request->page_size, request->page_token, page_fingerprint(read, PAGE_SERVICES), error));
    if (read->cluster == NULL) {
        return QVT_OK;
    }

    struct problems problems =
        problems_as_warnings(read->cluster, &read->encoder, LIST_SERVICES_RESPONSE_FIELD_WARNINGS);
    const struct registry_service *service;
    if (only.len > 0) {
        service = registry_service(read->registry, only);
    } else {
        service = registry_service_after(read->registry, page.after);
    }
    for (; service != NULL; service = registry_service_after(read->registry, service->name)) {
        size_t offset = encode_begin(&read->encoder);
        encode_message(&read->encoder, ANSWER_BODY, image_value(service->image));
        if (!page_keep_entry(&page, offset, service->name)) {
            break;
        }
        problems_of_lineup(&problems, service->image);
        if (only.len > 0) {
            break;
        }
    }

    problems_of_format(&problems);
    return QVT_OK;
}

API_HANDLER(handle_list_services, ListServices)
{
    read_serve(self, unary, &READ_PLAN(request, list_services));
}

/* The answer shows the service as it is now, because the command may have changed only its rollout. */
static void answer_control(struct encoder *encoder, const struct cluster *cluster, const struct command *command,
                           const struct image *record)
{
    const struct registry *registry = replica_registry(cluster->replica);
    const struct registry_service *service =
        registry_service(registry, qvt_slice_text(command->control_build->service));
    struct problems problems = problems_as_warnings(cluster, encoder, CONTROL_BUILD_RESPONSE_FIELD_WARNINGS);
    (void)record;
    if (service == NULL) {
        return;
    }

    const struct image *open = registry_rollout(registry, service->message->rollout);
    encode_message(encoder, ANSWER_BODY, image_value(service->image));
    problems_of_lineup(&problems, service->image);
    if (open != NULL) {
        encode_message(encoder, CONTROL_BUILD_RESPONSE_FIELD_ROLLOUT, image_value(open));
    }
}

API_HANDLER(handle_control_build, ControlBuild)
{
    const struct command command = {.kind = COMMAND_CONTROL_BUILD, .control_build = request};
    write_serve(self, unary,
                &WRITE_PLAN(request, .command = command, .answer = answer_control,
                            .unchanged_field = CONTROL_BUILD_RESPONSE_FIELD_UNCHANGED));
}

API_HANDLER(handle_delete_service, DeleteService)
{
    const struct command command = {.kind = COMMAND_DELETE_SERVICE, .delete_service = request};
    write_serve(self, unary, &WRITE_PLAN(request, .command = command, .answer = write_answer_nothing));
}
