/* Tells whether files have changed, without reading them. */
#ifndef QVT_BASE_FILE_STAMP_H
#define QVT_BASE_FILE_STAMP_H

#include <stddef.h>
#include <stdint.h>

/* A number that changes when one of the files is written, replaced or removed, or gets other rights. It follows
 * symbolic links, which is how Kubernetes replaces a secret. Pipes and devices never change, because they cannot be
 * read twice. A path may be NULL. Take the stamp before you read the files, so that no change is missed. */
uint64_t file_stamp(const char *const *paths, size_t count);

/* A copy of the path that names the same file after the process has changed its directory. The caller frees it. NULL:
 * no memory. */
char *file_stamp_keep_path(const char *path);

#endif
