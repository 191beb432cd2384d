/* Replaces placeholders such as @MAP@ in the texts of templates/. The README.md there describes their format.
 *
 * The templates are part of qvtctl, so a fault in them is our own bug. These functions then name the fault, and abort.
 * If memory runs out, they end qvtctl. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_TEMPLATE_H
#define QVT_QVTCTL_PROXY_HAPROXY_TEMPLATE_H

#include "base/buf.h"

/* The value of each placeholder. Starts zeroed. */
struct template_values {
    struct template_value *first;
};

void template_values_deinit(struct template_values *values);

/* Gives a placeholder its value, which is copied. The name is borrowed, and must not have a value yet.
 * If the text is NULL, the placeholder stays without a value. */
void template_set(struct template_values *values, const char *name, const char *text);
void template_set_format(struct template_values *values, const char *name, const char *format, ...) QVT_PRINTF(3, 4);

/* Returns the lines between `## [name]` and the next such line, without the notes and empty lines at their end.
 * The text must have exactly one piece with this name. */
qvt_slice template_find_piece(qvt_slice text, const char *name);

/* Appends the text without its notes, and with each placeholder replaced by its value. Each placeholder must have a
 * value. A value is appended as it is, even if it looks like a placeholder or a note. */
void template_expand(struct buf *out, qvt_slice text, const struct template_values *values);

#endif
