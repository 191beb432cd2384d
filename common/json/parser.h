/* Private to json: what the functions that parse a text share. */
#ifndef QVT_JSON_PARSER_H
#define QVT_JSON_PARSER_H

#include "json/reader.h"

struct json_parser {
    struct json_reader *reader;
    char *at;        /* what is read next; a NUL is behind the end */
    char fault[160]; /* what is wrong there; empty: there is no memory for the tree */
};

/* Notes what is wrong at `at`; returns false. */
bool json_parser_fail(struct json_parser *parser, const char *format, ...) QVT_PRINTF(2, 3);

/* Reads the string that begins at `at`, and replaces its escapes in place. *out ends with a NUL. */
bool json_parser_string(struct json_parser *parser, char **out);

#endif
