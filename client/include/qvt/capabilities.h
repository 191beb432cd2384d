/* Asks which silo serves which actor types at which versions. */
#ifndef QVT_CAPABILITIES_H
#define QVT_CAPABILITIES_H

#include <stddef.h>
#include <stdint.h>

#include "qvt/answer.h"
#include "qvt/client.h"
#include "qvt/silo.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The versions of one or more silos. They never change, and stay valid after the client is freed. Any thread. */
typedef struct qvt_capabilities qvt_capabilities;

/* The versions of one silo, sorted by the bytes of the actor type. Made by the library; later versions may append
 * members. */
typedef struct qvt_silo_versions {
    const char *silo_id;
    uint64_t incarnation;
    const qvt_actor_version *versions;
    size_t version_count;
} qvt_silo_versions;

/* Asks for the versions of one silo. *out is freed by the caller. call may be NULL. NOT_FOUND with reason NO_VERSIONS
 * or SILO_NOT_FOUND, INVALID_ARGUMENT, UNAVAILABLE, DEADLINE_EXCEEDED. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_silo_capabilities(qvt_capabilities **out, qvt_client *client,
                                                               const char *silo_id, const qvt_call_options *call);

/* Asks for the versions of every ACTIVE silo that has any, sorted by silo id. *out is freed by the caller. A long list
 * takes several round trips, all within one deadline. call may be NULL. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_list_capabilities(qvt_capabilities **out, qvt_client *client,
                                                               const qvt_call_options *call);

/* capabilities is freed by the receiver. It is NULL unless the error is OK. */
typedef void qvt_capabilities_done(void *data, qvt_capabilities *capabilities, const qvt_error *error);

/* The callback forms of both functions. INVALID_ARGUMENT, NO_MEMORY, CANCELLED. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_silo_capabilities_async(qvt_client *client, const char *silo_id,
                                                                     const qvt_call_options *call,
                                                                     qvt_capabilities_done *on_done, void *data);
QVT_API QVT_MUST_CHECK qvt_status qvt_client_list_capabilities_async(qvt_client *client, const qvt_call_options *call,
                                                                     qvt_capabilities_done *on_done, void *data);

/* How many silos there are. */
QVT_API size_t qvt_capabilities_count(const qvt_capabilities *capabilities);

/* The silo with this index, which must be below the count. Borrowed. */
QVT_API const qvt_silo_versions *qvt_capabilities_silo(const qvt_capabilities *capabilities, size_t index);

/* The version of one actor type on the silo with this index, or NULL if the silo does not have the type. Borrowed. */
QVT_API const qvt_actor_version *qvt_capabilities_find(const qvt_capabilities *capabilities, size_t index,
                                                       const char *actor_type);

/* The position and age of the answer; after several round trips, those of the last one. Borrowed. */
QVT_API const qvt_answer *qvt_capabilities_answer(const qvt_capabilities *capabilities);

/* Frees the object. Any thread, even after the client is freed. NULL is fine. */
QVT_API void qvt_capabilities_free(qvt_capabilities *capabilities);

#ifdef __cplusplus
}
#endif

#endif
