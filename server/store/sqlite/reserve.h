/* The reserve is a file beside the database that only takes room. If the disk is full, the store shortens that file, and
 * writes into the room that becomes free. Private to this folder. The functions block. */
#ifndef QVT_SERVER_STORE_SQLITE_RESERVE_H
#define QVT_SERVER_STORE_SQLITE_RESERVE_H

#include "server/store/sqlite/file.h"

enum reserve_state {
    RESERVE_UNOPENED, /* a store that cannot be loaded must leave its folder as it is, so the file is opened late */
    RESERVE_WHOLE,
    RESERVE_SHORT,     /* the disk is full, or nearly so */
    RESERVE_IMPOSSIBLE /* the file cannot be made for another reason than room, so the store works without it */
};

struct sqlite_reserve {
    enum reserve_state state;
    int fd; /* -1: none */
    int64_t bytes;
};

#define SQLITE_RESERVE_INIT ((struct sqlite_reserve){.state = RESERVE_UNOPENED, .fd = -1})

/* Takes as much room as the reserve lacks and the disk has. It costs nothing if the reserve is whole. */
void sqlite_reserve_fill(struct sqlite_reserve *reserve, const struct sqlite_file *file);

/* Frees so many bytes, or all that are left. Returns false if none are left. */
bool sqlite_reserve_free(struct sqlite_reserve *reserve, const struct sqlite_file *file, int64_t bytes);

/* The file stays, so that the next process has the reserve even if the disk is full by then. */
void sqlite_reserve_close(struct sqlite_reserve *reserve);

#endif
