/* The keys of all records, for the change that deletes a cluster. There may be 100,000, so they are listed in several turns. */
#ifndef QVT_SERVER_MIRROR_KEY_LIST_H
#define QVT_SERVER_MIRROR_KEY_LIST_H

#include "server/mirror/registry.h"

struct key_list;

/* Lists up to `count` more keys. True: call it again. If the registry changes in between, or memory is out, the rest is left
 * to registry_take_keys. */
bool registry_list_some_keys(struct registry *registry, size_t count);

/* All keys in their order, in an array that the caller frees. Their texts are borrowed until the registry changes or lists
 * again. NULL: out of memory. */
struct change_key *registry_take_keys(const struct registry *registry);

void key_list_free(struct key_list *list); /* NULL is fine */

#endif
