/* A host list describes the silos of an actor type at one moment, in the form that finds read. It does not name the
 * type. So types with equal members (type_members.h) share one list, which is usual for the types of one service. A
 * list is immutable once a table has it. */
#ifndef QVT_CLIENT_LIB_CACHE_HOST_LIST_H
#define QVT_CLIENT_LIB_CACHE_HOST_LIST_H

#include <stdatomic.h>

#include "qvt/find.h"
#include "base/table.h"
#include "client/lib/cache/cached_service.h"
#include "client/lib/cache/type_members.h"
#include "rules/placement.h"

struct type_host {
    struct cached_silo *silo;
    const char *version; /* borrowed from the silo */
};

/* Describes the host as a result of a find shows it. The texts are borrowed from the host. */
qvt_found_silo type_host_show(const struct type_host *host);

/* Invariants: entries are in byte order of silo ids; candidates[i] describes entries[i]. The list has a reference to
 * each silo and to each build. */
struct host_list {
    _Atomic(uint32_t) refs;
    uint32_t count;
    struct type_host *entries;
    struct placement_candidate *candidates;
    struct placement_candidate *spares; /* the candidates again, but only spares are active (spares.h); may be NULL */
    struct table incarnations;          /* the entries, by the incarnations of their silos */
};

/* An empty list with room for so many hosts, and with one reference. NO_MEMORY. */
QVT_MUST_CHECK qvt_status host_list_new(struct host_list **out, uint32_t room);

/* Appends the member, unless its version cannot be parsed. build is NULL if the silo belongs to no service. */
void host_list_add(struct host_list *hosts, const struct type_member *member, const struct placement_build *build);

/* The index of the first host with this incarnation. hosts->count: there is none. */
uint32_t host_list_find_incarnation(const struct host_list *hosts, uint64_t incarnation);

struct host_list *host_list_ref(struct host_list *hosts);
void host_list_unref(struct host_list *hosts); /* any thread; NULL is fine */

#endif
