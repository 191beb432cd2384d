/* Reads a file of YAML or JSON into a tree whose values know their lines. */
#ifndef QVT_QVTCTL_CLI_DOCUMENT_H
#define QVT_QVTCTL_CLI_DOCUMENT_H

#include <stdbool.h>
#include <stdio.h>

#include "base/arena.h"
#include "qvt/error.h"

enum document_kind { DOCUMENT_TEXT, DOCUMENT_LIST, DOCUMENT_MAP };

/* Every scalar is text, so `no` and `1.10` stay what they are. The reader of the tree knows which type it needs. */
struct document_node {
    enum document_kind kind;
    size_t line;                 /* from 1; a member of a map has the line of its key */
    const char *key;             /* NULL unless the node is a member of a map */
    char *text;                  /* UTF-8; NULL: the node is a list or a map */
    bool is_null;                /* the text is empty, `~` or `null`, without quotes */
    struct document_node *first; /* the first item or member; aliases share their children */
    struct document_node *next;
};

/* Where a file is wrong, and why. */
struct document_error {
    size_t line; /* 0: the whole file */
    char message[QVT_ERROR_MESSAGE_MAX];
};

/* Sets the error; returns false. */
bool document_fail(struct document_error *error, size_t line, const char *format, ...) QVT_PRINTF(3, 4);

/* Reads the file to its end. *out is a list of its documents, and lives in `memory`. Aliases and merge keys (`<<`) are
 * resolved. No map has a key twice. Tags other than those of YAML's plain types are refused. False: see the error. */
bool document_read(FILE *file, struct arena *memory, struct document_node **out, struct document_error *error);

/* Follows keys such as "spec template" from the node. NULL: the node is NULL, or has no such value. */
const struct document_node *document_find(const struct document_node *node, const char *keys);

/* Returns the first child of the list or map at these keys, or NULL if there is none. */
const struct document_node *document_first(const struct document_node *node, const char *keys);

/* Returns the text at these keys, or "" if it is missing or null. */
char *document_text(const struct document_node *node, const char *keys);

/* Whether document_text returns this text. */
bool document_has_text(const struct document_node *node, const char *keys, const char *text);

#endif
