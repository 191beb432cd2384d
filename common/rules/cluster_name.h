/* A request or an option that names no cluster means the default cluster. */
#ifndef QVT_RULES_CLUSTER_NAME_H
#define QVT_RULES_CLUSTER_NAME_H

#include <stddef.h>

#define CLUSTER_NAME_DEFAULT "default"

/* Returns `name`, or the default cluster's name if that is NULL or empty. */
static inline const char *cluster_name_or_default(const char *name)
{
    if (name == NULL || name[0] == '\0') {
        return CLUSTER_NAME_DEFAULT;
    }
    return name;
}

#endif
