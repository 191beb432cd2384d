/* Bytes and numbers as hexadecimal digits. They are in lower case, unless a function says otherwise. */
#ifndef QVT_BASE_HEX_H
#define QVT_BASE_HEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/slice.h"

/* What the digit stands for; -1: it is no digit. */
int hex_value(uint8_t digit);
int hex_value_any_case(uint8_t digit);

/* Both write the digits without a NUL and return their end: two for each byte, and 16 for a number. */
char *hex_write(char *out, const void *bytes, size_t len);
char *hex_write_u64(char *out, uint64_t number);

/* Reads two digits for each of `len` bytes from the front of the text, which may go on. Returns false if the text is
 * too short or has another character there. */
bool hex_read(void *out, size_t len, qvt_slice text);

#endif
