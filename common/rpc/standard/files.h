/* The proto files that reflection serves. They are looked up by name, by symbol and by extension. */
#ifndef QVT_RPC_STANDARD_FILES_H
#define QVT_RPC_STANDARD_FILES_H

#include <stdbool.h>

#include "qvt/rpc/descriptor.h"
#include "qvt/slice.h"
#include "qvt/status.h"

/* Invariants: no two files have the same name; roots are in the order they were added, without duplicates. */
struct files {
    const qvt_rpc_descriptor **all;
    size_t count;
    size_t cap;
    const qvt_rpc_descriptor **roots; /* the files whose services are listed */
    size_t root_count;
    size_t root_cap;
};

void files_deinit(struct files *files);

/* Adds the files of the set that are new, and its first file as a root. NO_MEMORY. */
QVT_MUST_CHECK qvt_status files_add(struct files *files, const qvt_rpc_descriptor_set *set);

/* NULL when there is none. */
const qvt_rpc_descriptor *files_by_name(const struct files *files, qvt_slice name);
const qvt_rpc_descriptor *files_by_symbol(const struct files *files, qvt_slice symbol);
const qvt_rpc_descriptor *files_by_extension(const struct files *files, qvt_slice extendee, int32_t number);

/* Whether one of the files declares this message. */
bool files_have_message(const struct files *files, qvt_slice name);

/* Writes the file, and then everything that it imports, to `out`. `out` has room for files->count entries. Returns
 * how many it wrote. */
size_t files_with_imports(const struct files *files, const qvt_rpc_descriptor *file, const qvt_rpc_descriptor **out);

/* Writes at most `room` numbers of the message's extensions to `out`. Returns how many extensions there are. */
size_t files_extension_numbers(const struct files *files, qvt_slice extendee, int32_t *out, size_t room);

static inline qvt_slice files_bytes(const qvt_rpc_descriptor *file)
{
    return qvt_slice_make(file->data, file->len);
}

/* ---- inside one encoded file; nothing is allocated, and invalid bytes end the search ---- */

/* Whether the file declares the symbol, a full name: a service, method, message, field, oneof, enum, enum value or
 * extension. */
bool symbols_declares(qvt_slice file, qvt_slice symbol);

/* Whether the file declares a message of that full name. */
bool symbols_declares_message(qvt_slice file, qvt_slice symbol);

/* The names of the file's imports, one at a time: *rest starts as the file; false: no more. */
bool symbols_next_import(qvt_slice *rest, qvt_slice *name);

/* The names of its services, without the package, in the same manner. */
bool symbols_next_service(qvt_slice *rest, qvt_slice *name);

/* "" when the file has none. */
qvt_slice symbols_package(qvt_slice file);

/* Calls on_extension for each extension that the file declares, also inside messages; extendee is a full name. Stops
 * and returns false when on_extension does. */
bool symbols_each_extension(qvt_slice file, bool (*on_extension)(void *data, qvt_slice extendee, int32_t number),
                            void *data);

#endif
