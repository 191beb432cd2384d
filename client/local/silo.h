/* A silo of the local tracker as one change left it: immutable, so that answers and watches may keep it. */
#ifndef QVT_CLIENT_LOCAL_SILO_H
#define QVT_CLIENT_LOCAL_SILO_H

#include "qvt/record.h"
#include "base/arena.h"
#include "client/codec/encode.h"
#include "client/codec/silo_messages.h"
#include "nanopb/quark/version/v1/silo.pb.h"

/* Guarded by the lock of cluster.h. */
struct local_silo {
    uint32_t refs;
    struct arena arena;
    qvt_silo_info info;                     /* what it points to is in the arena */
    uint8_t instance_id[INSTANCE_ID_BYTES]; /* the random bytes that its process picked at the start */
    int64_t changed_us;                     /* by the monotonic clock */
};

/* A deep copy of the info, with one reference; the rest is the caller's to fill. NO_MEMORY. */
QVT_MUST_CHECK qvt_status local_silo_new(struct local_silo **out, const qvt_silo_info *info);
struct local_silo *local_silo_ref(struct local_silo *silo);
void local_silo_unref(struct local_silo *silo); /* NULL is fine */

/* Whether they differ in more than revision and etag of their last change. NO_MEMORY. */
QVT_MUST_CHECK qvt_status local_silo_differs(const struct local_silo *silo, const qvt_silo_info *info, bool *out);

/* Fills in a SiloInfo to be encoded. It borrows from the info and the writer. */
struct silo_writer {
    struct encode_versions versions;
    struct encode_labels labels;
};
void silo_writer_fill(struct silo_writer *writer, quark_version_v1_SiloInfo *out, const qvt_silo_info *info);

#endif
