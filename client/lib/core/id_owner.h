/* Who holds the id of this client's silo at the tracker: a process that superseded this one, or one that this process
 * is about to supersede. */
#ifndef QVT_CLIENT_LIB_CORE_ID_OWNER_H
#define QVT_CLIENT_LIB_CORE_ID_OWNER_H

#include <stdbool.h>

#include "qvt/client.h"
#include "client/lib/codec/silo_messages.h"
#include "client/lib/core/link.h"

/* Asks the tracker and waits for the answer, at most timeout_ms. *out says who holds the id; if lives is false, nobody
 * does. Any thread but the client's. UNAVAILABLE, DEADLINE_EXCEEDED, PERMISSION_DENIED and others of the tracker. */
QVT_MUST_CHECK qvt_status id_owner_find(struct id_owner *out, qvt_client *client, const char *silo_id,
                                        uint32_t timeout_ms, qvt_error *error);

/* Writes into the log who took the silo id, as soon as the tracker has said it. */
struct id_owner_notice {
    struct unary unary;
    qvt_client *client;
    bool is_asking;
    struct id_owner taken_by;
    char silo_id[SILO_ID_BYTES];
    char address[ADDRESS_WITH_PORT_SIZE]; /* the address of this process */
};

/* Asks the tracker who has superseded this silo, and logs it. The silo is borrowed. Loop thread. */
void id_owner_notice_write(struct id_owner_notice *notice, qvt_client *client, const qvt_silo_options *silo);

#endif
