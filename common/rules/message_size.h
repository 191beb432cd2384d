/* How large a message between a tracker and its clients may be. */
#ifndef QVT_RULES_MESSAGE_SIZE_H
#define QVT_RULES_MESSAGE_SIZE_H

/* The highest value of a tracker's --max-message-bytes. libqvt and qvtctl accept answers up to this size, because a
 * find of all silos can be far above gRPC's usual 4 MiB. */
#define MESSAGE_BYTES_MAX (64u << 20)

#endif
