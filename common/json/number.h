/* Numbers from text, exact or not at all. */
#ifndef QVT_JSON_NUMBER_H
#define QVT_JSON_NUMBER_H

#include <stdbool.h>
#include <stdint.h>

/* A whole number as JSON writes it: no sign but a minus, no leading zero, no blank. false outside the type. */
bool number_int64_from_text(const char *text, int64_t *out);
bool number_uint64_from_text(const char *text, uint64_t *out);

/* Whether the text is a number as JSON writes it, and nothing else. */
bool number_is_json(const char *text);

/* Any number as JSON writes it, and "NaN", "Infinity", "-Infinity"; false when it is none or is too large. */
bool number_double_from_text(const char *text, double *out);

/* Whether a float can hold the number, rounded; also what is not finite. */
bool number_fits_float(double number);

#endif
