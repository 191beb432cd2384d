/* ListAuditEntries. */
#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/service/handlers.h"
#include "server/service/page.h"

static qvt_status list_entries(struct read *read, const void *message, qvt_error *error)
{
    const Quark__Version__V1__ListAuditEntriesRequest *request = message;
    struct page page;
    char after[24];
    uint64_t fingerprint = page_fingerprint(read, PAGE_AUDIT_ENTRIES) ^ request->after;
    QVT_TRY(page_begin(&page, read, request->page_size, request->page_token, fingerprint, error));
    if (request->page_token[0] == '\0') {
        (void)snprintf(after, sizeof after, "%020" PRIu64, request->after);
        page.after = qvt_slice_text(after);
    }
    const struct image *entry = registry_record_after(read->registry, RECORD_AUDIT, page.after);
    while (entry != NULL && image_kind(entry) == RECORD_AUDIT) {
        size_t offset = encode_begin(&read->encoder);
        encode_message(&read->encoder, LIST_AUDIT_ENTRIES_RESPONSE_FIELD_ENTRIES, image_value(entry));
        if (!page_takes(&page, offset, image_key(entry))) {
            break;
        }
        entry = registry_record_after(read->registry, RECORD_AUDIT, image_key(entry));
    }
    return QVT_OK;
}

SERVICE_HANDLER(handle_list_audit_entries, ListAuditEntries)
{
    read_serve(self, unary, &READ_PLAN(request, list_entries));
}
