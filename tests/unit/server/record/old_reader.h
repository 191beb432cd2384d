/* The hand-written reader of a silo's record in qvt 0.4.0. Such a tracker may share a store with today's, so both must
 * see the same silos. Do not correct this copy. */
#ifndef QVT_TESTS_UNIT_SERVER_RECORD_OLD_READER_H
#define QVT_TESTS_UNIT_SERVER_RECORD_OLD_READER_H

#include "server/record/silo_view.h"

qvt_status old_reader_parse(struct mirror_silo *out, struct image *image);
bool old_reader_next_version(qvt_slice *rest, struct silo_view_version *out);

#endif
