/* Records and changes from the wire to the structs of qvt/record.h. The functions read a submessage from a stream of
 * decode.h that ends with it, and are false when it is unparsable or memory is out. */
#ifndef QVT_CLIENT_CODEC_RECORD_DECODE_H
#define QVT_CLIENT_CODEC_RECORD_DECODE_H

#include "qvt/record.h"
#include "client/codec/decode.h"
#include "client/codec/rollout_state.h"

/* Programs of before read arrays of qvt_record, which therefore cannot grow. So what the library alone needs of records comes
 * in a list: `states` gets the struct told_state of each actor type. */
bool decode_record(pb_istream_t *stream, qvt_record *out, struct decode_list *states);
bool decode_record_key(pb_istream_t *stream, qvt_record_key *out);
bool decode_change(pb_istream_t *stream, qvt_change *out, struct decode_list *states);

/* For a SiloInfo within another message: silo_reader_prepare before that is decoded, silo_reader_finish after. */
struct silo_reader {
    struct decode_list labels, versions;
};
void silo_reader_prepare(struct silo_reader *reader, quark_version_v1_SiloInfo *silo, qvt_silo_info *out);

/* NO_MEMORY. */
QVT_MUST_CHECK qvt_status silo_reader_finish(const struct silo_reader *reader, const quark_version_v1_SiloInfo *silo,
                                             struct arena *arena, qvt_silo_info *out);

#endif
