/* The inside of a batch: what its changes would make of the registry, and a change under construction. Private. */
#ifndef QVT_SERVER_PROPOSE_BATCH_STATE_H
#define QVT_SERVER_PROPOSE_BATCH_STATE_H

#include "base/arena.h"
#include "credentials/caller.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/homes/homes.h"
#include "server/mirror/rollouts/lineup.h"
#include "server/mirror/state.h"
#include "server/propose/propose.h"
#include "server/propose/request_check.h"
#include "server/record/silo_encode.h"
#include "server/record/silo_view.h"
#include "server/record/table.h"

/* A record as the batch leaves it, which hides the registry's. Name and image are borrowed from the draft, and later
 * from its change. */
struct overlay {
    struct overlay *next;
    uint64_t hash;
    struct change_key name;
    struct image *image; /* NULL: deleted */
};

/* NULL: the record is deleted, or has another kind. */
static inline const struct registry_silo *overlay_silo(const struct overlay *overlay)
{
    return overlay->image == NULL ? NULL : image_silo(overlay->image);
}

struct batch {
    const struct registry *registry;
    struct table overlays;
    struct overlay *all; /* of all its changes, also those that later ones hide */
    struct change **changes;
    size_t change_count;
    struct position head;
    uint64_t last_incarnation;
    uint64_t offers_revision;      /* as registry_offers_revision */
    uint32_t living_silos;         /* not DEAD */
    bool has_drains;               /* the registry or the batch has put a record of a drain */
    bool has_homes;                /* the same for records of homes */
    uint64_t address_filter[64];   /* a Bloom filter of the addresses of its silos */
    const struct silo_move *moves; /* of the silos of services that it puts, the newest first */
    size_t bytes;
    uint64_t last_audit; /* the highest number of an audit entry that it puts; 0: it puts none */
    bool sets_policy;
    bool has_rollouts;                           /* it has put a rollout */
    enum record_format format;                   /* it may put no record of a newer format */
    bool is_recovering;                          /* the store may have lost a decision */
    bool awaits_silos;                           /* the store has lost silos that may register again */
    bool had_holders;                            /* holders of slots that the store has lost may still have leases */
    Quark__Version__V1__ActorTypeState no_state; /* stands for the state of a type that has none */
    struct buf scratch;                          /* a record's value while it is put together */
    struct arena memory;                         /* for messages and texts that drafts put together */
    struct buf home_key;                         /* the key of a record of homes while it is put together */
    struct home_edit *home_edit;                 /* allocated from `memory`; NULL until it is needed */
};

/* ---- batch.c: the registry with the batch laid over it ---- */

/* The record's image, or NULL. Borrowed. */
struct image *batch_image(const struct batch *batch, uint32_t kind, qvt_slice key);
bool batch_has_overlay(const struct batch *batch, uint32_t kind, qvt_slice key);

/* Whether another silo than this one has the incarnation, in the registry or by a change of the batch. Looks through
 * the whole batch. */
bool batch_another_has(const struct batch *batch, uint64_t incarnation, qvt_slice silo_id);

/* How many other silos are open at the address and port of `at` (rules/address.h), but at most 2. *first is one of
 * them. `at` needs its id, address, port and address_hash. Only silos count for which the caller may act. */
size_t batch_neighbours(const struct batch *batch, const struct caller *caller, const struct registry_silo *at,
                        const struct registry_silo **first);

/* Another silo at the address of `at` whose lease has expired, and that proxies still try; or NULL. It looks only at the 1,024 silos
 * that died last. The arguments are those of batch_neighbours. */
const struct registry_silo *batch_expired_neighbour(const struct batch *batch, const struct caller *caller,
                                                    const struct registry_silo *at);

/* Appends the change, takes a reference to it, and makes it the batch's head. Takes over the overlays: one for each
 * put and each deletion, newest first. NO_MEMORY: the batch is as before. */
QVT_MUST_CHECK qvt_status batch_add(struct batch *batch, struct change *change, struct overlay **overlays);

/* Frees the list, but not its images. */
void overlays_free(struct overlay *overlays);

/* The change with this request id among the batch and the kept history, or NULL. */
struct change *batch_request(const struct batch *batch, qvt_slice request_id);

/* ---- draft.c: the change that a command leads to ---- */

/* What every write may carry. */
struct write_meta {
    const ProtobufCMessage *request;
    const char *request_id;
    const char *if_match;
    const char *who;
    const char *why;
};

/* Which records of a draft get an audit entry. */
enum audit_scope {
    AUDIT_NOTHING,
    AUDIT_FIRST,  /* the first that it puts, or deletes if it puts none: what the command was about */
    AUDIT_DETAIL, /* the same, for a write to a silo that leaves its scheduling alone */
    AUDIT_ALL
};

struct draft {
    struct batch *batch;
    int64_t now_us;
    const struct entropy *entropy;
    qvt_error *error;
    struct change change; /* its arrays are owned by the draft, its images too */
    struct table indexed; /* the first images of change.puts by kind and key; empty while it has few */
    struct overlay *overlays;
    const struct silo_move *moves;         /* its own, and then those of the batch */
    size_t bytes;                          /* of the images so far */
    uint64_t deleted_term;                 /* the highest term in the records of homes that it deletes */
    const struct rollout_witness *witness; /* of the command */
    const struct caller *caller;           /* of the command */
    const char *if_match;
    bool repeats;           /* the same write was made before */
    enum audit_scope audit; /* set it if the change is administrative */
    bool forced;            /* the caller overrode a warning: the audit entry says so */
    bool is_crash;          /* the silo that leaves says that its program has died */
    char etag[POSITION_TEXT_MAX];
};

/* Picks the position of the change at once, because its records contain it in their etag. */
void draft_init(struct draft *draft, struct batch *batch, int64_t now_us, const struct entropy *entropy,
                qvt_error *error);
void draft_deinit(struct draft *draft);

/* Begins a write of this record: who, why and the request id go into the change. If this very write was made before,
 * by its request id, draft->repeats is set, and *out is the answer. INVALID_ARGUMENT: a text is too long, or the id
 * was used for another write. */
QVT_MUST_CHECK qvt_status draft_begin(struct draft *draft, const struct write_meta *meta, uint32_t kind, qvt_slice key,
                                      struct proposal *out);

/* OK if the draft may put records of upgrades (record_is_for_upgrades). Else FAILED_PRECONDITION, reason
 * STORE_FORMAT. Every put asks this itself. Ask before, if the command is to be refused although it would change
 * nothing. */
QVT_MUST_CHECK qvt_status draft_need_upgrades(const struct draft *draft);

/* The same for records that are left out if they may not be put, such as the Drain of a plain drain. */
static inline bool draft_may_put_upgrades(const struct draft *draft)
{
    return draft->batch->format >= RECORD_FORMAT_UPGRADES;
}

/* Whether the format of the store allows this record. */
bool draft_may_put(const struct draft *draft, const struct image *image);

/* The buffer for the value of the next put, empty. */
struct buf *draft_value(struct draft *draft);

/* Puts a record with the value in that buffer; `source` as for image_new_encoded. */
QVT_MUST_CHECK qvt_status draft_put(struct draft *draft, uint32_t kind, uint32_t field, qvt_slice key,
                                    const void *source);
QVT_MUST_CHECK qvt_status draft_put_silo(struct draft *draft, qvt_slice silo_id);

/* A copy of the text with a NUL, for a field of a message. It lives as long as the batch. NULL: out of memory. */
char *draft_text(struct draft *draft, qvt_slice text);

/* The index of the draft's own put of the record; put_count: it has none. */
size_t draft_find_put(const struct draft *draft, uint32_t kind, qvt_slice key);

/* The image of that put; NULL: it has none. */
struct image *draft_own_image(const struct draft *draft, uint32_t kind, qvt_slice key);

/* Returns the newest image of the record: from this draft, or else from the batch. NULL: there is none. */
const struct image *draft_image(const struct draft *draft, uint32_t kind, qvt_slice key);

/* Takes back the put with this index. */
void draft_take_back(struct draft *draft, size_t index);

/* Puts a record whose value is the message. Sets its mod_revision and etag first. The record keeps a copy of the
 * message. */
QVT_MUST_CHECK qvt_status draft_put_message(struct draft *draft, uint32_t kind, uint32_t field, qvt_slice key,
                                            ProtobufCMessage *message);

/* The same, in place of a record with this key that the draft has put before. */
QVT_MUST_CHECK qvt_status draft_replace_message(struct draft *draft, uint32_t kind, uint32_t field, qvt_slice key,
                                                ProtobufCMessage *message);

/* As draft_put_message, but the message keeps its etag, so the change does not get in the way of a write with if_match. */
QVT_MUST_CHECK qvt_status draft_put_keeping_etag(struct draft *draft, uint32_t kind, uint32_t field, qvt_slice key,
                                                 ProtobufCMessage *message);
QVT_MUST_CHECK qvt_status draft_put_setting(struct draft *draft, const char *name, uint64_t number, const char *text);

/* Puts the same record again. It must not be that of a silo or of homes. */
QVT_MUST_CHECK qvt_status draft_rewrite(struct draft *draft, const struct image *image);

/* Puts the silo's record with the patch's fields replaced; also notes when the silo died, and ends its drain. */
QVT_MUST_CHECK qvt_status draft_patch_silo(struct draft *draft, const struct registry_silo *silo,
                                           const struct silo_patch *patch);
QVT_MUST_CHECK qvt_status draft_delete(struct draft *draft, uint32_t kind, qvt_slice key);

/* Adds the silo's actor types to the change's previous_types. */
QVT_MUST_CHECK qvt_status draft_note_types(struct draft *draft, const struct registry_silo *silo);

/* Whether the draft's last put equals the record in all fields but mod_revision and etag. */
bool draft_is_unchanged(const struct draft *draft, const struct image *record);

/* Makes the change, adds it to the batch and answers with its first put, if any. Without puts and deletes it answers
 * that nothing changes. */
QVT_MUST_CHECK qvt_status draft_commit(struct draft *draft, uint32_t event, struct proposal *out);

/* The same for a command that writes many records. Each gets an audit entry, and the answer has the encoded report in the
 * place of a record. A dry run only answers. */
QVT_MUST_CHECK qvt_status draft_commit_with_report(struct draft *draft, uint32_t event, bool is_dry_run,
                                                   qvt_slice report, struct proposal *out);

/* Answers that nothing changes, with this record (NULL: none) at the batch's head. */
void draft_keep(const struct draft *draft, struct image *image, struct proposal *out);

/* ABORTED ETAG_MISMATCH unless the record's etag ("" without record) meets the write's if_match (rules/etag.h). */
QVT_MUST_CHECK qvt_status draft_match(struct draft *draft, qvt_slice etag);

/* ---- silo.c ---- */

/* The silo comes to its address with this change: displaces another one by the rules of rules/address.h. `arrival`
 * needs its id, address, port and address_hash. */
QVT_MUST_CHECK qvt_status draft_displace(struct draft *draft, const struct registry_silo *arrival);

/* Adds to the patch that the silo is no longer displaced. Does that only if the silo moves, or if the patch sets its
 * scheduling. */
void silo_end_displacement(const struct registry_silo *silo, struct silo_patch *patch, bool is_moved);

enum { CONTENTS_WHY_MAX = 640 };

/* Refuses the draft's last put, a silo with new versions, or puts it again as cordoned, if a policy asks for that.
 * Then `why` is the reason of the change. silo: the record before; NULL: none. FAILED_PRECONDITION OTHER_CONTENTS;
 * DATA_LOSS, NO_MEMORY. */
QVT_MUST_CHECK qvt_status contents_check(struct draft *draft, const struct registry_silo *silo, char *why, size_t size);

/* ---- validate.c ---- */

/* Whether the silo may register with its id, region and zone. silo: its record; NULL: it has none. */
QVT_MUST_CHECK qvt_status draft_check_names(const struct draft *draft, const Quark__Version__V1__SiloInfo *asked,
                                            const struct registry_silo *silo);

/* As validate_new_type, if no silo and no policy has the actor type. */
QVT_MUST_CHECK qvt_status draft_check_type(const struct draft *draft, qvt_slice actor_type, const char *field);
QVT_MUST_CHECK qvt_status draft_check_types(const struct draft *draft, const struct map *versions, const char *field);

/* ---- caller_check.c ---- */

/* Whether the caller may name the services and actor types of a registration or of a command for a rollout. PERMISSION_DENIED. */
QVT_MUST_CHECK qvt_status draft_check_caller(const struct draft *draft, const struct command *command);

/* Whether the caller may start and control the rollouts of the owner. PERMISSION_DENIED. */
QVT_MUST_CHECK qvt_status draft_check_deployer(const struct draft *draft, struct owner owner);

/* ---- crashes.c ---- */

/* For draft_commit: if the draft ends crashed silos, notes the time in their records, and counts them in the open rollouts. */
QVT_MUST_CHECK qvt_status crashes_on_commit(struct draft *draft, uint32_t event);

/* ---- rollout_start.c ---- */

/* INVALID_ARGUMENT, with a field below policy.rollout. */
QVT_MUST_CHECK qvt_status policy_check_steps(const Quark__Version__V1__Policy *policy, qvt_error *error);

#define ZERO_STEP_NEEDS_SERVICE "only a service may begin with 0%%, and \"%s\" is an actor type: give it other steps"

/* ---- type_rollout.c ---- */

/* For draft_commit: if the draft's first put is a silo with a new build, starts or extends its rollout. */
QVT_MUST_CHECK qvt_status draft_follow_versions(struct draft *draft, uint32_t event);

/* ---- service.c ---- */

/* For draft_commit: the services of the silos that the draft puts get their records, rollouts and shares. */
QVT_MUST_CHECK qvt_status draft_follow_services(struct draft *draft);

/* ---- register.c ---- */

/* For a silo that names a service: each version that is left out becomes 0. NO_MEMORY. */
QVT_MUST_CHECK qvt_status draft_fill_in_versions(struct draft *draft, struct map *versions);

/* Whether the silo has these types at these versions. */
bool silo_has_versions(const struct registry_silo *silo, const struct map *versions);

/* ---- drain.c ---- */

/* For draft_commit: begins and ends drains if the draft changes which silos are DRAINING or alive. */
QVT_MUST_CHECK qvt_status draft_follow_drains(struct draft *draft, uint32_t event);

/* Puts the record of the silo's drain. */
QVT_MUST_CHECK qvt_status draft_put_drain(struct draft *draft, const struct registry_drain *drain);

/* The drain is in this phase from the draft's change on. ANNOUNCED: this change makes the silo DRAINING. */
void draft_enter_phase(struct draft *draft, struct registry_drain *drain, enum proto_drain_phase phase);

/* ---- homes.c ---- */

/* As registry_homes_are_on_hold, after the changes of the batch. */
bool batch_homes_are_on_hold(const struct batch *batch);

/* Commits the end of the hold. The draft is the first of its batch. */
QVT_MUST_CHECK qvt_status draft_end_hold(struct draft *draft, struct proposal *out);

/* ---- homes_register.c ---- */

/* The draft's first put gives a silo its versions. Refuses them if they break a rule of homes, creates and deletes
 * the records of types, and takes the claims of the registration. before and registration may be NULL. */
QVT_MUST_CHECK qvt_status draft_follow_homes(struct draft *draft, const struct registry_silo *before,
                                             const Quark__Version__V1__RegisterSiloRequest *registration);

/* Whether the registration claims slots from another history, and the hold has ended less than a lease time ago. */
bool draft_finds_hold_wrong(const struct draft *draft, const Quark__Version__V1__RegisterSiloRequest *registration);

/* As draft_follow_homes, and begins the hold again. */
QVT_MUST_CHECK qvt_status draft_hold_again(struct draft *draft, const struct registry_silo *before,
                                           const Quark__Version__V1__RegisterSiloRequest *registration);

/* Checks the claims of a registration with these versions. *has_newer_claims: they know a later state of a slot than the
 * records. */
QVT_MUST_CHECK qvt_status home_claims_check(struct draft *draft, const Quark__Version__V1__RegisterSiloRequest *request,
                                            const struct map *versions, bool *has_newer_claims);

/* ---- predecessors.c ---- */

#define INSTANCE_ID_LEN 16u

/* Checks the request's ended_instances. instance_id: of the process that registers. INVALID_ARGUMENT. */
QVT_MUST_CHECK qvt_status predecessors_check(const Quark__Version__V1__RegisterSiloRequest *request,
                                             qvt_slice instance_id, qvt_error *error);

/* Fills in the predecessors of `next`, which has its incarnation. They borrow from `before`, which may be NULL. */
void predecessors_follow(const struct draft *draft, const Quark__Version__V1__RegisterSiloRequest *request,
                         const struct registry_silo *before, struct new_silo *next);

/* Whether the caller may say that the silo's actors have ended. The patterns of two teams may fit the same silo id. */
bool draft_speaks_for(const struct draft *draft, const struct registry_silo *silo);

/* ---- the functions in the rows of command.c ---- */

/* Fills the draft and commits it, or answers that nothing changes. The errors are those of batch_propose. */
typedef qvt_status propose_function(struct draft *draft, const struct command *command, struct proposal *out);

propose_function propose_register;
propose_function propose_versions;
propose_function propose_update;
propose_function propose_unregister;
propose_function propose_set_policy;
propose_function propose_delete_policy;
propose_function propose_apply_policies;
propose_function propose_expire;
propose_function propose_suspect;
propose_function propose_health;
propose_function propose_offer_again;
propose_function propose_purge;
propose_function propose_pause;
propose_function propose_resume;
propose_function propose_resume_on_request;
propose_function propose_put_back;
propose_function propose_end_awaited_drains;
propose_function propose_snapshot;
propose_function propose_create_cluster;
propose_function propose_delete_cluster;
propose_function propose_start_rollout;
propose_function propose_control_rollout;
propose_function propose_control_build;
propose_function propose_delete_service;
propose_function propose_move_rollout;
propose_function propose_follow_builds;
propose_function propose_change_current;
propose_function propose_shares;
propose_function propose_note_ready;
propose_function propose_drain;
propose_function propose_cancel_drain;
propose_function propose_drain_steps;
propose_function propose_state_floor;
propose_function propose_plan;
propose_function propose_end_hold;
propose_function propose_end_moves;
propose_function propose_move_actor;

/* ---- policy.c, for snapshots and ApplyPolicies ---- */

/* The key of the policy's record: its service, or else its actor type. */
static inline char *policy_name(const Quark__Version__V1__Policy *policy)
{
    return policy->service[0] != '\0' ? policy->service : policy->actor_type;
}

/* Whether a caller may give the actor type ("": the cluster's default) this policy. Errors name the type by
 * `type_field`. */
QVT_MUST_CHECK qvt_status policy_check_asked(const struct draft *draft, const Quark__Version__V1__Policy *policy,
                                             qvt_slice actor_type, const char *type_field);

/* INVALID_ARGUMENT if the policy has the mode RANGE and no range, after it inherits from the default `general`, which
 * may be NULL. */
QVT_MUST_CHECK qvt_status policy_check_range(struct image *policy, struct image *general, qvt_error *error);

/* Whether all policies of `set` may be set at once: none of them, and no other policy, may have the mode RANGE
 * without a range then. INVALID_ARGUMENT; FAILED_PRECONDITION RANGE_INHERITED; NO_MEMORY, DATA_LOSS. */
QVT_MUST_CHECK qvt_status policy_check_set(const struct batch *batch, const struct images *set, qvt_error *error);

/* Puts the policy as the draft's record of this actor type. */
QVT_MUST_CHECK qvt_status policy_put(struct draft *draft, const Quark__Version__V1__Policy *policy, char *actor_type);

#endif
