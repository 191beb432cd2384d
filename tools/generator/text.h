/* Text that the generator builds: arena strings, output buffers, C and JSON literals. These functions end the process
 * if memory is short. */
#ifndef QVT_TOOLS_GENERATOR_TEXT_H
#define QVT_TOOLS_GENERATOR_TEXT_H

#include "base/arena.h"
#include "base/buf.h"
#include "qvt/status.h"

/* Returns zeroed memory that is aligned for any type, and lives as long as the arena. */
void *text_alloc(struct arena *arena, size_t size);

/* A formatted string in the arena. */
char *text_format(struct arena *arena, const char *format, ...) QVT_PRINTF(2, 3);

/* Makes room for `extra` more bytes. */
void text_reserve(struct buf *out, size_t extra);

/* Ends the process unless the status is OK. */
void text_require(qvt_status status);

/* text_add appends a formatted text, and text_raw appends a text as it is. */
#define text_add(out, ...) text_require(buf_printf((out), __VA_ARGS__))
void text_raw(struct buf *out, const char *text);

/* Appends a C string literal with its quotes. The text may have any bytes. The literal has no trigraphs, and no hex
 * escapes, which would absorb the digits after them. */
void text_c_literal(struct buf *out, const char *text);

/* Appends a JSON string with its quotes; the text is UTF-8. */
void text_json_literal(struct buf *out, const char *text);

/* Returns what text_c_literal writes, as a string in the arena. */
char *text_c_quoted(struct arena *arena, const char *text);

/* Returns the C literal of `,"text":`, which begins a member of a JSON object. The text is escaped for JSON. */
char *text_c_quoted_member(struct arena *arena, const char *text);

/* Appends the text as a C comment whose lines begin with `indent`. Appends nothing if the text is empty. */
void text_c_comment(struct buf *out, const char *indent, const char *text);

#endif
