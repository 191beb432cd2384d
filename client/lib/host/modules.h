/* Tells listeners that a module with actor types was loaded or unloaded. */
#ifndef QVT_CLIENT_LIB_HOST_MODULES_H
#define QVT_CLIENT_LIB_HOST_MODULES_H

#include "base/buf.h"
#include "base/list.h"

/* Embedded in what listens. on_change runs on the thread that loads or unloads, under the modules' lock: it must only
 * pass that on. */
struct module_listener {
    struct list node;
    void (*on_change)(struct module_listener *listener);
};

/* Any thread. After modules_forget on_change runs no more. */
void modules_listen(struct module_listener *listener);
void modules_forget(struct module_listener *listener);

/* Appends the qvt_homed_type of each declaration with homes. NO_MEMORY. Any thread. */
QVT_MUST_CHECK qvt_status modules_collect_homed(struct buf *out);

#endif
