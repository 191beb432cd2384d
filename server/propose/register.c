/* RegisterSilo.
 *
 * The request is validated first. Then rules/incarnation.h decides whether the silo keeps its incarnation or gets a
 * new one, and the record is encoded. If it says the same as the record before, there is no change, unless the silo
 * has homes. Otherwise the same change also follows the silo's homes, and may displace another silo at its address. If
 * the silo shows that the hold of homes has ended too early, the change begins the hold again.
 *
 * A registration is refused if a value is invalid, if the incarnation is over, if the etag does not match, or if a
 * limit is reached. A policy or a rule of homes may refuse its versions. */
#include <inttypes.h>

#include "base/check.h"
#include "rules/address.h"
#include "server/mirror/homes/homes.h"
#include "server/propose/audit.h"
#include "server/propose/rollouts/settling.h"

typedef Quark__Version__V1__RegisterSiloRequest request_message;

struct registration {
    const request_message *request;
    qvt_slice silo_id;
    qvt_slice instance_id;
    struct new_silo silo;
    bool is_homed;         /* it asks for homes for a type */
    bool has_newer_claims; /* its claims of slots say more than the records do */
    bool holds_again;      /* it begins the hold of homes again */
};

static qvt_status validate_instance(const struct registration *registration, qvt_error *error)
{
    size_t len = registration->instance_id.len;
    if (len == 0 || len == INSTANCE_ID_LEN) {
        return QVT_OK;
    }
    return qvt_error_field(error, "instance_id", "%zu bytes: an instance id is %u random bytes (in JSON as base64)",
                           len, INSTANCE_ID_LEN);
}

/* Whether the silo registers again. It may then have names that only an older tracker accepted. The store may have
 * lost its record. */
static bool was_registered(const struct registration *registration)
{
    const Quark__Version__V1__HeldIncarnation *held = registration->request->held;
    return held != NULL && held->incarnation != 0;
}

static qvt_status validate_homes(struct registration *registration, struct draft *draft)
{
    const struct map *versions = &registration->silo.versions;
    QVT_TRY(validate_homed(versions, &draft->batch->registry->limits, "silo.actor_type_versions",
                           &registration->is_homed, draft->error));
    QVT_TRY(validate_peer(registration->silo.asked, registration->is_homed, draft->error));
    if (registration->is_homed && registration->instance_id.len == 0) {
        return qvt_error_field(
            draft->error, "instance_id",
            "missing: a silo with homed types needs one, so that its next process does not inherit its slots");
    }
    return home_claims_check(draft, registration->request, versions, &registration->has_newer_claims);
}

qvt_status draft_fill_in_versions(struct draft *draft, struct map *versions)
{
    static char zero[] = "0";
    for (struct map_entry *entry = versions->entries; entry != NULL && entry < versions->entries + versions->count;
         entry++) {
        if (entry->version != NULL && entry->version->version[0] != '\0') {
            continue;
        }
        Quark__Version__V1__AssemblyVersionInfo *filled = arena_alloc(&draft->batch->memory, sizeof *filled);
        if (filled == NULL) {
            return QVT_NO_MEMORY;
        }
        quark__version__v1__assembly_version_info__init(filled);
        *filled = entry->version != NULL ? *entry->version : *filled;
        filled->version = zero;
        entry->version = filled;
    }
    return QVT_OK;
}

static qvt_status read_claim(struct silo_claim *out, const Quark__Version__V1__BuildClaim *claim, qvt_error *error)
{
    QVT_TRY(validate_count(claim->n_builds, CLAIM_BUILDS_MAX, "builds", "claim.builds", error));
    out->service_created_us = timestamp_us(claim->service_created_at);
    out->was_ready = claim->was_ready;
    for (out->count = 0; out->count < claim->n_builds; out->count++) {
        const Quark__Version__V1__ClaimedBuild *given = claim->builds[out->count];
        const struct claimed_build build = {given->key,
                                            (enum proto_claimed)given->standing,
                                            timestamp_us(given->decided_at),
                                            qvt_slice_text(given->build_id),
                                            qvt_slice_text(given->version),
                                            given->unnamed};
        if (build.key == 0 || build.standing < CLAIMED_CURRENT || build.standing > CLAIMED_ABSOLUTE) {
            return qvt_error_field(error, "claim.builds",
                                   "build %" PRIu32
                                   " has no key or no known standing: send the claim back as the tracker gave it",
                                   out->count);
        }
        QVT_TRY(validate_build_id(build.build_id, "claim.builds.build_id", error));
        QVT_TRY(validate_build_id(build.version, "claim.builds.version", error));
        out->builds[out->count] = build;
    }
    return QVT_OK;
}

static qvt_status validate_asked(struct registration *registration, struct draft *draft)
{
    const Quark__Version__V1__SiloInfo *asked = registration->silo.asked;
    const struct registry_limits *limits = &draft->batch->registry->limits;
    qvt_error *error = draft->error;
    QVT_TRY(validate_silo_id(registration->silo_id, "silo.silo_id", error));
    QVT_TRY(validate_instance(registration, error));
    QVT_TRY(predecessors_check(registration->request, registration->instance_id, error));
    QVT_TRY(validate_address(qvt_slice_text(asked->address), "silo.address", error));
    QVT_TRY(validate_port(asked->port, "silo.port", error));
    QVT_TRY(validate_status((int)asked->status, true, "silo.status", error));
    if (asked->status == QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_DEAD) {
        return qvt_error_field(error, "silo.status", "DEAD: a silo that is DEAD does not register, it unregisters");
    }
    QVT_TRY(validate_scheduling((int)asked->scheduling, true, "silo.scheduling", error));
    QVT_TRY(validate_lease(asked->lease_ttl, limits, "silo.lease_ttl", &registration->silo.lease_ttl_ms, error));
    QVT_TRY(validate_labels(&registration->silo.labels, limits, "silo.labels", error));
    if (asked->service[0] != '\0') {
        QVT_TRY(validate_service(qvt_slice_text(asked->service), "silo.service", error));
        QVT_TRY(validate_build_id(qvt_slice_text(asked->build_id), "silo.build_id", error));
        QVT_TRY(draft_fill_in_versions(draft, &registration->silo.versions));
    }
    registration->silo.keeps_claim = asked->service[0] != '\0' && registration->request->claim != NULL;
    if (registration->silo.keeps_claim) {
        QVT_TRY(read_claim(&registration->silo.claim, registration->request->claim, error));
    }
    QVT_TRY(validate_versions(&registration->silo.versions, limits, "silo.actor_type_versions", error));
    QVT_TRY(validate_homes(registration, draft));
    return was_registered(registration)
               ? QVT_OK
               : draft_check_types(draft, &registration->silo.versions, "silo.actor_type_versions");
}

static qvt_status read_request(struct registration *registration, const request_message *request, qvt_error *error)
{
    *registration = (struct registration){.request = request, .silo = {.asked = request->silo}};
    if (request->silo == NULL) {
        return qvt_error_field(error, "silo", "missing");
    }
    ProtobufCBinaryData instance = request->instance_id.len > 0 ? request->instance_id : request->silo->instance_id;
    registration->silo_id = qvt_slice_text(request->silo->silo_id);
    registration->instance_id = qvt_slice_make(instance.data, instance.len);
    QVT_TRY(map_collect_labels(&registration->silo.labels, request->silo));
    return map_collect_versions(&registration->silo.versions, request->silo);
}

/* What the registration makes of the silo, by the rules of rules/incarnation.h. */
static qvt_status decide_incarnation(const struct registration *registration, const struct draft *draft,
                                     const struct registry_silo *silo, struct incarnation *out)
{
    const struct batch *batch = draft->batch;
    const Quark__Version__V1__HeldIncarnation *held = registration->request->held;
    /* Most silos hold the number of their own record, and no other silo has it. */
    bool is_foreign =
        held != NULL && held->incarnation != 0 && (silo == NULL || silo->incarnation != held->incarnation);
    /* After a loss of data, silos may claim their slots only while homes are on hold. Later, another silo may have got them. */
    bool is_in_time =
        registration->holds_again ? !registry_has_holders(batch->registry) : batch_homes_are_on_hold(batch);
    bool is_too_late = registration->is_homed && (is_foreign || registration->has_newer_claims) && !is_in_time;
    const struct incarnation_claim claim = {
        .silo_id = registration->silo_id,
        .instance_id = registration->instance_id,
        .status = (enum proto_silo_status)registration->silo.asked->status,
        .scheduling = (enum proto_scheduling)registration->silo.asked->scheduling,
        .held = held == NULL ? 0 : held->incarnation,
        .held_store_id = held == NULL ? "" : held->store_id,
        .held_by_another = is_foreign && batch_another_has(batch, held->incarnation, registration->silo_id),
        .ends_held = held != NULL && (held->lapsed || is_too_late),
        .store_id = batch->head.revision == 0 ? "" : batch->head.store_id,
        .last_number = batch->last_incarnation,
        .now_us = draft->now_us,
    };
    struct incarnation before = registry_incarnation(silo);
    if (silo != NULL && address_is_displaced(silo->scheduling, silo->displaced_by)) {
        /* A registration ends a displacement, as a heartbeat does. */
        before.scheduling = address_scheduling_after(silo->operator_scheduling);
        before.suspect = false;
    }
    return incarnation_decide(out, &claim, before, draft->error);
}

/* One team may take at most nine tenths of the room that the other teams leave below the limit of silos. */
static qvt_status check_room_of_team(const struct draft *draft, const char *team)
{
    const struct batch *batch = draft->batch;
    const struct registry_counts *counts = &batch->registry->counts;
    uint32_t free_places = batch->registry->limits.silos - batch->living_silos;
    uint32_t living = counts->silos - counts->silos_by_status[SILO_STATUS_DEAD];
    uint32_t of_others = living - counts->living_by_team[silo_view_team(qvt_slice_text(team))];
    /* The new silos of the batch count as the team's. */
    uint32_t of_team = batch->living_silos > of_others ? batch->living_silos - of_others : 0;
    if (of_team / 9 < free_places - 1 || of_team == 0) {
        return QVT_OK;
    }
    return qvt_error_set(draft->error, QVT_RESOURCE_EXHAUSTED, "TOO_MANY_SILOS",
                         "\"%s\" has %" PRIu32 " silos that are not DEAD, and the last %" PRIu32
                         " places of the cluster are kept for other credentials",
                         team, of_team, free_places);
}

static qvt_status check_room(const struct draft *draft, const struct registry_silo *silo, const char *team)
{
    const struct registry_limits *limits = &draft->batch->registry->limits;
    struct silo_claim
        claim; /* It does not count, because a silo that fitted before a loss of data must fit after it. */
    size_t bytes = image_value(draft->change.puts[0]).len - silo_claim_read(&claim, image_silo(draft->change.puts[0]));
    QVT_TRY(validate_registration_size(bytes, limits->registration_bytes, draft->error));
    bool lives = silo_lives(silo);
    if (!lives && draft->batch->living_silos >= limits->silos) {
        return qvt_error_set(draft->error, QVT_RESOURCE_EXHAUSTED, "TOO_MANY_SILOS",
                             "the cluster has %" PRIu32 " silos that are not DEAD, which is the limit", limits->silos);
    }
    return lives || team == NULL ? QVT_OK : check_room_of_team(draft, team);
}

/* Whether the silo comes to its address with this registration. */
static bool arrives_at_address(const struct registry_silo *before, const struct registry_silo *now)
{
    return before == NULL || before->incarnation != now->incarnation || before->address_hash != now->address_hash;
}

static bool asks_to_be_kept_back(const Quark__Version__V1__SiloInfo *asked)
{
    return (int)asked->scheduling == SCHEDULING_STAGED || (int)asked->scheduling == SCHEDULING_CORDONED;
}

static qvt_status commit_registration(struct draft *draft, const struct registration *registration,
                                      const struct registry_silo *silo, struct proposal *out)
{
    const struct new_silo *next = &registration->silo;
    QVT_TRY(new_silo_encode(next, draft_value(draft)));
    QVT_TRY(draft_put_silo(draft, registration->silo_id));
    char why[CONTENTS_WHY_MAX];
    bool goes_on = silo != NULL && silo->incarnation == next->incarnation.number;
    /* A silo with homed types relies on the lease that it gets here, and only a change grants one for certain. */
    if (goes_on && !registration->is_homed && draft_is_unchanged(draft, silo->image)) {
        draft_keep(draft, silo->image, out);
        return QVT_OK;
    }
    QVT_TRY(check_room(draft, silo, next->team));
    QVT_TRY(contents_check(draft, silo, why, sizeof why));
    const struct registry_silo *now = image_silo(draft->change.puts[0]); /* contents_check may have replaced it */
    QVT_TRY(registration->holds_again ? draft_hold_again(draft, silo, registration->request)
                                      : draft_follow_homes(draft, silo, registration->request));
    if (silo != NULL && !qvt_slice_equal(now->versions, silo->versions)) {
        QVT_TRY(draft_note_types(draft, silo));
    }
    size_t puts = draft->change.put_count;
    if (arrives_at_address(silo, now)) {
        QVT_TRY(draft_displace(draft, now));
    }
    /* After a loss of data all silos register again, which would fill the audit log if they have an admin's token. */
    bool only_adds = !silo_lives(silo) && draft->change.put_count == puts && !asks_to_be_kept_back(next->asked);
    if (draft->caller != NULL && next->team == NULL && !only_adds) {
        draft->audit = AUDIT_DETAIL;
    }
    return draft_commit(draft, CHANGE_EVENT_SILO_REGISTERED, out);
}

/* Returns the lease of a silo with homes. It never gets shorter while the silo may hold slots, because the silo may
 * miss the answer that says so. */
static uint32_t homed_lease_ms(const struct draft *draft, const struct new_silo *next,
                               const struct registry_silo *before)
{
    uint32_t longest_ms = draft->batch->registry->limits.home_lease_ms;
    uint32_t lease_ms = next->lease_ttl_ms < longest_ms ? next->lease_ttl_ms : longest_ms;
    bool may_hold =
        before != NULL && before->incarnation == next->incarnation.number && registry_silo_homed(before) != HOMED_NOT;
    return may_hold && before->lease_ttl_ms > lease_ms ? before->lease_ttl_ms : lease_ms;
}

bool silo_has_versions(const struct registry_silo *silo, const struct map *versions)
{
    qvt_slice rest = silo->versions;
    struct silo_view_version had;
    bool stays = silo->type_count == versions->count;
    for (size_t i = 0; stays && silo_view_next_version(&rest, &had); i++) {
        const struct map_entry *asked = &versions->entries[i];
        struct semver_texts texts;
        semver_texts(&texts, qvt_slice_text(asked->version->version), qvt_slice_text(""));
        stays = qvt_slice_equal(asked->key, had.actor_type) && qvt_slice_equal(texts.plain, had.plain);
    }
    return stays;
}

/* A silo id that was ready stays ready while its build stays, also if its process is another one. */
static bool stays_ready(const struct registry_silo *silo, const struct new_silo *next)
{
    const qvt_slice service = qvt_slice_text(next->asked->service);
    const struct silo_build build = {service, qvt_slice_text(service.len > 0 ? next->asked->build_id : "")};
    return silo->was_ready && silo_builds_equal(silo_view_build(silo), build) &&
           silo_has_versions(silo, &next->versions);
}

/* Returns when the process first registered, or 0 if it does so now. If the store has lost the silo's record, the
 * incarnation that it holds tells, because that number is a time. */
static int64_t find_start_us(const struct registration *registration, const struct registry_silo *silo)
{
    const struct incarnation *next = &registration->silo.incarnation;
    const uint64_t held = was_registered(registration) ? registration->request->held->incarnation : 0;
    bool goes_on =
        silo != NULL && (silo->incarnation == next->number || silo->incarnation == held ||
                         (silo->instance_id.len > 0 && qvt_slice_equal(silo->instance_id, registration->instance_id)));
    int64_t start_us = goes_on ? silo->started_at_us : held < (uint64_t)next->registered_at_us ? (int64_t)held : 0;
    return start_us < next->registered_at_us ? start_us : 0;
}

static qvt_status propose_registration(struct draft *draft, struct registration *registration, struct proposal *out)
{
    const request_message *request = registration->request;
    struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    QVT_TRY(validate_asked(registration, draft));
    QVT_TRY(draft_begin(draft, &meta, RECORD_KIND_SILO, registration->silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    const struct registry_silo *silo = batch_silo(draft->batch, registration->silo_id);
    if (!was_registered(registration)) {
        QVT_TRY(draft_check_names(draft, request->silo, silo));
    }
    QVT_TRY(decide_incarnation(registration, draft, silo, &registration->silo.incarnation));
    if (registration->is_homed) {
        registration->silo.lease_ttl_ms = homed_lease_ms(draft, &registration->silo, silo);
        predecessors_follow(draft, request, silo, &registration->silo);
    }
    struct silo_claim *claim = &registration->silo.claim;
    if (claim->count > 0 && !service_takes_claim(draft, &registration->silo)) {
        claim->count = 0;
    }
    registration->silo.was_ready =
        silo != NULL ? stays_ready(silo, &registration->silo) : claim->count > 0 && claim->was_ready;
    registration->silo.started_at_us = find_start_us(registration, silo);
    registration->silo.crashed_at_us = silo == NULL ? 0 : silo->crashed_at_us;
    registration->silo.mod_revision = draft->change.position.revision;
    registration->silo.etag = draft->etag;
    registration->silo.team = caller_is_limited(draft->caller) ? draft->caller->name : NULL;
    QVT_TRY(draft_match(draft, silo == NULL ? qvt_slice_make(NULL, 0) : silo->etag));
    return commit_registration(draft, registration, silo, out);
}

qvt_status propose_register(struct draft *draft, const struct command *command, struct proposal *out)
{
    const request_message *request = command->register_silo;
    struct registration registration;
    qvt_status status = read_request(&registration, request, draft->error);
    if (status == QVT_OK) {
        registration.holds_again = command->is_history_young && draft_finds_hold_wrong(draft, request);
        status = propose_registration(draft, &registration, out);
    }
    map_deinit(&registration.silo.labels);
    map_deinit(&registration.silo.versions);
    return status;
}
