/* The inside of a mirror: records, their order, and the silos behind the index of versions. Private to this folder
 * and to server/propose. invariants.c lists what holds for them. */
#ifndef QVT_SERVER_MIRROR_STATE_H
#define QVT_SERVER_MIRROR_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "server/mirror/audit.h"
#include "server/mirror/label_counts.h"
#include "server/mirror/mirror.h"
#include "server/mirror/requests.h"
#include "server/mirror/touched_labels.h"
#include "server/mirror/version_set.h"
#include "server/record/history.h"
#include "server/record/table.h"

#define SETTING_INCARNATION_FLOOR "incarnation_floor" /* the highest incarnation of a deleted silo or above */
#define SETTING_EXPIRY_PAUSED "expiry_paused"         /* number: since when, wall clock in microseconds */
/* text: the id of the store whose hold is over (homes.h); number: the highest term at the end of the hold, or of
 * deleted records of homes */
#define SETTING_HOMES "homes"

/* The list `order` has the records by mod_revision, the positions of walks, and the deletions that walks must
 * report. */
enum order_kind { ORDER_RECORD, ORDER_WALK, ORDER_TOMBSTONE };

struct order_node {
    struct list link;
    enum order_kind kind;
};

struct record;

/* A process, as far as its registration tells: silo_view.address_hash, and a hash of its instance id (0: none). */
struct takeover_side {
    uint64_t address_hash;
    uint64_t instance;
    uint64_t incarnation; /* 0: the process was leaving */
};

/* The takeovers of one silo id. Start from {0}. They are not in the log, so a tracker forgets them when it restarts. */
struct takeover {
    struct takeover_side from;      /* the process that was superseded last while it lived */
    int64_t at_us;                  /* when `from` was superseded, by the wall clock */
    struct takeover_side restarted; /* the last process whose successor came to the same address */
    int64_t restarted_us;           /* when the successor of `restarted` came, by the wall clock */
    int64_t logged_us;              /* when should_log was last true */
    uint32_t count;                 /* takeovers, each a short time after the one before */
    bool is_contested;              /* the last takeover shows that two processes use the id */
    bool should_log;                /* the id is contested, and that was not logged a short time ago */
};

/* A silo's entry in the indexes. */
struct silo_entry {
    struct silo_view view;   /* a copy of image_silo, so that a pointer to the view also leads to this entry */
    struct version_set *set; /* NULL: the silo has no versions */
    struct record *record;
    struct list address_link; /* to the other open silos at this silo's address */
    struct takeover takeover;
    bool returns;          /* the silo was displaced until this change */
    struct image *rival;   /* the record that a contested takeover ended; else NULL */
    struct list dead_link; /* in mirror->dead or dead_cordoned while DEAD; in mirror->retired once it has left */
    uint64_t retired_at;   /* the first revision without this entry; 0: the entry is current */
    uint32_t position;     /* in set->members */
    struct silo_run *runs[SILO_ORDER_KINDS]; /* the silo's runs in mirror->everyone and in its group of the set */
    uint32_t indexes[SILO_ORDER_KINDS];      /* the silo's index in each of `runs` when it was put there */
    bool keeps_set;                          /* the silo has the same versions and build as in its previous record */
};

static inline const struct silo_entry *silo_entry(const struct silo_view *view)
{
    return (const struct silo_entry *)(const void *)view;
}

struct policy {
    struct mirror_policy view;
    struct record *record;
};

struct type_state {
    struct mirror_type_state view;
    struct semver versions[]; /* what view.placement points to */
};

#define CHAIN_LEVELS 10u

/* One (kind, key); stays the same memory while its image changes. */
struct record {
    struct order_node order;
    uint64_t hash;
    struct image *image;
    struct silo_entry *silo;        /* RECORD_KIND_SILO */
    struct policy *policy;          /* RECORD_KIND_POLICY */
    struct type_state *type_state;  /* RECORD_KIND_ACTOR_TYPE */
    struct mirror_service *service; /* RECORD_KIND_SERVICE */
    uint64_t last_rollout;          /* for an actor type or a service: the number of its newest rollout; 0: none */
    struct audit_summary audit;     /* RECORD_KIND_AUDIT */
    uint32_t kind;                  /* a copy of the image's kind, so that the chain can be read without images */
    bool pending;                   /* an apply in progress puts the record */
    uint8_t levels;
    struct record *next[]; /* the ordered chain, a skip list */
};

struct mirror {
    const char *cluster;
    struct cluster_limits limits;
    mirror_on_silo on_silo; /* NULL: nobody listens */
    void *on_silo_data;
    struct position head;
    struct history history;
    struct requests requests;
    struct table table;        /* (kind, key) → record */
    struct table incarnations; /* incarnation → record */
    struct table addresses;    /* address_hash → one of the silos that are open at the address */
    struct table adopters;     /* the key of an unnamed build → its mirror_service */
    struct record *chain[CHAIN_LEVELS];
    struct list order;
    struct list walks;      /* mirror_walk.link */
    struct list tombstones; /* tombstone.in_mirror: the tombstones in `order`, oldest first */
    struct version_index index;
    struct list dead;           /* DEAD silos, longest DEAD first */
    struct list dead_cordoned;  /* the same for DEAD silos that operators had cordoned or staged */
    struct silo_order everyone; /* all silos, if there are many; see many.c */
    struct list read_views;     /* mirror_read_view.link, oldest first */
    struct list retired;        /* silo.dead_link: removed silos that a read view may need, oldest first */
    bool is_over;               /* mirror_free was called, and a read view is still open */
    struct mirror_counts counts;
    uint32_t strict_policies;  /* how many policies cordon or refuse silos with other contents */
    uint64_t last_incarnation; /* the highest ever given */
    uint64_t offers_revision;  /* as mirror_offers_revision */
    struct key_list *key_list; /* NULL: no deletion of the cluster was prepared */
    bool has_drains;           /* a record of a drain was put */
    uint32_t type_states;      /* the number of records of actor types; 0: finds need not look for one */
    uint32_t services;         /* the same for services */
    uint32_t home_blocks;      /* the same for records of homes */
    uint64_t dead_bytes;       /* the size of the records in `dead` */
    uint64_t bytes_by_kind[RECORD_KIND_ARRAY_SIZE]; /* as image_memory_bytes counts; 0 has the unknown kinds */
    struct label_counts label_counts;
    struct touched_labels touched_labels;
};

/* ---- records.c ---- */

struct record *records_find(const struct mirror *mirror, uint32_t kind, qvt_slice key);

/* Makes a record that is in the table, but neither in the chain nor in `order`. NO_MEMORY. */
QVT_MUST_CHECK qvt_status records_new(struct mirror *mirror, uint32_t kind, qvt_slice key, struct image *image,
                                      struct record **out);

/* Undoes records_new. */
void records_discard(struct mirror *mirror, struct record *record);

void records_link(struct mirror *mirror, struct record *record);

/* Moves the record to the end of `order`, because it changed. Audit entries are never there: walks would have to
 * pass them. */
void records_renew(struct mirror *mirror, struct record *record);

/* Gives the record this image and a reference to it, and renews the record. */
void records_replace(struct mirror *mirror, struct record *record, struct image *image);

/* Removes the record from the table, the chain and `order`. Frees it and drops its image. */
void records_delete(struct mirror *mirror, struct record *record);

/* The first record with (kind, key) greater than these, or NULL. */
struct record *records_after(const struct mirror *mirror, uint32_t kind, qvt_slice key);

/* The last record with (kind, key) less than these, or NULL. */
struct record *records_before(const struct mirror *mirror, uint32_t kind, qvt_slice key);

/* NULL: the kind has no record. */
struct record *records_first(const struct mirror *mirror, uint32_t kind);

/* Tells open walks that a record was deleted. */
struct tombstone {
    struct order_node order;
    struct list in_mirror;
    uint64_t revision;
    uint32_t kind;
    size_t key_len;
    uint8_t key[];
};

QVT_MUST_CHECK qvt_status tombstone_new(struct tombstone **out, uint32_t kind, qvt_slice key, uint64_t revision);

void key_list_free(struct key_list *list); /* NULL is fine */

/* ---- conflict.c ---- */

/* Whether the silo has an address and is open there (rules/address.h). */
bool silo_is_open(const struct silo_view *silo);

/* Whether both have the same address and port. */
bool silos_share_address(const struct silo_view *one, const struct silo_view *other);

/* The silos that are open at the address and port of `at`, one after the other. NULL: no more. */
const struct silo_entry *addresses_first(const struct mirror *mirror, const struct silo_view *at);
const struct silo_entry *addresses_next(const struct silo_entry *first, const struct silo_entry *silo);

/* mirror->addresses must have room. Both do nothing if the silo is not open. */
void addresses_join(struct mirror *mirror, struct silo_entry *silo);
void addresses_leave(struct mirror *mirror, struct silo_entry *silo);

/* The silo has a new record: `old` leaves, and `silo` joins. */
void addresses_renew(struct mirror *mirror, struct silo_entry *old, struct silo_entry *silo);

/* Records in `silo` which conflicts the change from the record of `old` shows. */
void conflict_detect(struct silo_entry *silo, const struct silo_entry *old);

struct version_contents {
    const struct semver *semver;
    uint64_t fingerprint;
    bool has_fingerprint;
};

/* Whether the version is the same, and the contract fingerprint is not. */
bool contents_differ(const struct version_contents *one, const struct version_contents *other);

typedef bool (*silo_filter)(const void *data, const struct silo_view *silo);

/* A living silo of the type whose contents differ from `own`, and that the filter accepts. NULL: the first
 * `most_sets` sets of the type have none. */
const struct silo_view *contents_find_other(const struct actor_type *type, const struct version_contents *own,
                                            uint32_t most_sets, silo_filter counts, const void *data);

/* ---- silo.c ---- */

/* Makes an entry for the image, and reserves all that silo_install needs. `old` is the record's present entry, or NULL.
 * NO_MEMORY; DATA_LOSS. */
QVT_MUST_CHECK qvt_status silo_prepare(struct mirror *mirror, struct image *image, const struct silo_entry *old,
                                       struct silo_entry **out);

/* Adds the silo to the counts, or subtracts it. */
void silo_count_in(struct build_silos *silos, const struct silo_view *silo, bool add);

/* Inserts a DEAD silo into its list, by the time of its death. */
void silo_link_dead(struct mirror *mirror, struct silo_entry *silo);

/* Whether the silo, which has been DEAD longest, is forgotten now. `count` is the number of silos in its list, and
 * `bytes` is the size of their records. Pass 0 bytes for cordoned silos, because the decisions of operators are not
 * dropped to make room. */
bool silo_is_forgotten(const struct mirror *mirror, const struct silo_view *silo, uint32_t count, uint64_t bytes,
                       int64_t now_us);

/* Undoes silo_prepare. */
void silo_abandon(struct mirror *mirror, struct silo_entry *silo);

/* Adds a new silo to the orders. Call it once its record is in the chain. */
void silo_linked(struct mirror *mirror, struct silo_entry *silo);

/* Replaces record->silo with the prepared silo, and frees the old one. There is room in mirror->incarnations and
 * mirror->addresses. */
void silo_install(struct mirror *mirror, struct record *record, struct silo_entry *silo);

/* Whether the record of another silo than this one has the incarnation. */
bool silo_another_has(const struct mirror *mirror, uint64_t incarnation, qvt_slice silo_id);

/* The set of the silos with this build, or NULL. The silo need not be one of the mirror. */
struct version_set *silo_find_set(const struct mirror *mirror, const struct silo_view *silo);

/* The version of the type in the set, or NULL. set may be NULL. */
const struct version_entry *set_version(const struct mirror *mirror, const struct version_set *set,
                                        qvt_slice actor_type);

/* The version of the type on the silo, or NULL. The silo has its present record. */
const struct version_entry *silo_version(const struct mirror *mirror, const struct silo_view *silo,
                                         qvt_slice actor_type);

/* Takes the silo out of all indexes and frees it. */
void silo_remove(struct mirror *mirror, struct silo_entry *silo);

/* ---- find.c ---- */

struct placement_candidate silo_candidate(const struct silo_view *silo, const struct version_entry *version,
                                          const struct placement_build *build);

/* ---- many.c ---- */

/* These three keep mirror->everyone sorted. A silo joins once its record is in the chain. */
void everyone_join(struct mirror *mirror, struct silo_entry *silo);
void everyone_leave(struct mirror *mirror, const struct silo_entry *silo);
void everyone_renew(struct mirror *mirror, const struct silo_entry *old, struct silo_entry *silo);

/* Frees the silo, which has left all indexes, as soon as no read view needs it. */
void read_views_retire_silo(struct mirror *mirror, struct silo_entry *silo);

/* ---- policy.c ---- */

/* The view borrows from the image. If that is NULL, the view is empty. */
struct mirror_policy policy_view(struct image *image);

QVT_MUST_CHECK qvt_status policy_new(struct policy **out, struct image *image);

/* The number in the record of a setting. */
uint64_t setting_number(const struct image *image);

/* ---- service.c ---- */

/* Also reserves room in mirror->adopters for `puts` more services. NO_MEMORY. */
QVT_MUST_CHECK qvt_status service_view_new(struct mirror_service **out, struct mirror *mirror, struct image *image,
                                           size_t puts);

/* Gives the record this view, and frees the previous one. service is NULL if the record is deleted. */
void service_view_install(struct mirror *mirror, struct record *record, struct mirror_service *service);

/* What the service of the set's silos says of their build. NULL: they belong to no service. */
const struct placement_build *set_build(const struct mirror *mirror, const struct version_set *set);

/* As placement_uses_type_state. */
bool set_uses_type_state(const struct mirror *mirror, const struct version_set *set);

/* ---- rollout.c ---- */

/* Sets last_rollout in the records of the rollout's service or types, if it is their newest one. */
void rollout_index_owners(struct mirror *mirror, const struct image *rollout);

/* ---- type_state.c ---- */

/* NO_MEMORY; DATA_LOSS: one of the record's versions is invalid. */
QVT_MUST_CHECK qvt_status type_state_new(struct type_state **out, struct image *image);

/* One version of a silo, for a type that has a state. */
struct mirror_offer {
    struct silo_view_version shown;
    struct semver version;
    const struct mirror_type_state *state;
};

/* As silo_view_next_version, but skips the types that have no state. */
bool mirror_next_offer(const struct mirror *mirror, qvt_slice *versions, struct mirror_offer *out);

#endif
