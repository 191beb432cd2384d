/* The functions of qvt/silo.h, which any thread may call.
 *
 * A write copies its arguments, and goes as a job to the loop thread, where registration.c sends it. The blocking form
 * waits for its end. Bad arguments and a lack of memory fail at once, without a callback. The other functions only read
 * or set the facts (facts.h). */
#include "qvt/silo.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/lib/core/call.h"
#include "client/lib/core/client.h"
#include "client/lib/core/fork_log.h"
#include "client/lib/core/method_counts.h"
#include "client/lib/core/options.h"
#include "rules/validate.h"

/* A write under way. */
struct pending_write {
    struct job job;
    struct write write;
    qvt_client *client;
    qvt_silo_done *on_done;
    void *data;
};

static void on_written(struct write *write, const qvt_error *error)
{
    struct pending_write *pending = LIST_ENTRY(write, struct pending_write, write);
    client_record_error(pending->client, error);
    silo_copy_free(write->silo);
    version_set_free(write->versions);
    pending->on_done(pending->data, error);
    free(pending);
}

static void on_submit(struct job *job)
{
    struct pending_write *pending = LIST_ENTRY(job, struct pending_write, job);
    if (pending->client->is_leaving) {
        qvt_error error;
        qvt_error_set(&error, QVT_CANCELLED, NULL, "the client is being freed");
        on_written(&pending->write, &error);
        return;
    }
    registration_write(&pending->client->registration, &pending->write);
}

static void on_waited(void *data, const qvt_error *error)
{
    call_end(data, error, NULL);
}

/* Takes over what the write owns, even if it fails. NO_MEMORY, which call->error gets too. */
static qvt_status submit(struct call *call, struct write write, qvt_silo_done *on_done, void *data)
{
    struct pending_write *pending = malloc(sizeof *pending);
    if (pending == NULL) {
        silo_copy_free(write.silo);
        version_set_free(write.versions);
        return qvt_error_set(call->error, QVT_NO_MEMORY, NULL, "no memory for the request");
    }

    *pending = (struct pending_write){.job.run = on_submit, .write = write, call->client, on_done, data};
    pending->write.deadline_us = monotonic_us() + (int64_t)call->timeout_ms * 1000;
    pending->write.trace = trace_read(qvt_slice_text(call->traceparent));
    pending->write.fail_fast = call->fail_fast;
    pending->write.on_done = on_written;

    loop_post(&call->client->loop, &pending->job);
    return QVT_OK;
}

/* Submits the write. If on_done is NULL, this waits for its end. */
static qvt_status carry_out(struct call *call, struct write write, qvt_silo_done *on_done, void *data)
{
    if (on_done != NULL) {
        (void)!submit(call, write, on_done, data);
        return call_finish(call);
    }

    call_prepare(call);
    return call_wait(call, submit(call, write, on_waited, call));
}

static qvt_status register_silo(qvt_client *client, const qvt_silo_options *silo, const qvt_call_options *options,
                                qvt_silo_done *on_done, void *data)
{
    struct call call;
    struct write write = {.kind = WRITE_REGISTER};
    qvt_silo_options known = QVT_SILO_OPTIONS_INIT;
    QVT_TRY(call_begin(&call, client, options, on_done == NULL));
    if (options_read(&known, sizeof known, silo, "qvt_silo_options", call.error) != QVT_OK) {
        return call_finish(&call);
    }

    if (silo_copy_new(&write.silo, &known) != QVT_OK || silo_copy_read_variables(write.silo) != QVT_OK) {
        silo_copy_free(write.silo);
        return call_finish_without_memory(&call, "no memory for a copy of the silo");
    }

    if (validate_silo_id(qvt_slice_text(write.silo->options.silo_id), "silo_id", NULL) == QVT_OK) {
        facts_want_silo_id(&client->facts, write.silo->options.silo_id);
    }

    log_odd_service(client, write.silo->options.service);
    version_set_complete(write.silo->versions, write.silo);
    return carry_out(&call, write, on_done, data);
}

qvt_status qvt_client_register(qvt_client *client, const qvt_silo_options *silo, const qvt_call_options *call)
{
    return register_silo(client, silo, call, NULL, NULL);
}

qvt_status qvt_client_register_async(qvt_client *client, const qvt_silo_options *silo, const qvt_call_options *call,
                                     qvt_silo_done *on_done, void *data)
{
    return register_silo(client, silo, call, on_done, data);
}

static qvt_status set_versions(qvt_client *client, const qvt_actor_version *versions, size_t count,
                               const qvt_call_options *options, qvt_silo_done *on_done, void *data)
{
    struct call call;
    struct write write = {.kind = WRITE_VERSIONS};
    QVT_TRY(call_begin(&call, client, options, on_done == NULL));
    if (version_set_new(&write.versions, versions, count) != QVT_OK) {
        return call_finish_without_memory(&call, "no memory for a copy of the versions");
    }
    return carry_out(&call, write, on_done, data);
}

qvt_status qvt_client_set_versions(qvt_client *client, const qvt_actor_version *versions, size_t version_count,
                                   const qvt_call_options *call)
{
    return set_versions(client, versions, version_count, call, NULL, NULL);
}

qvt_status qvt_client_set_versions_async(qvt_client *client, const qvt_actor_version *versions, size_t version_count,
                                         const qvt_call_options *call, qvt_silo_done *on_done, void *data)
{
    return set_versions(client, versions, version_count, call, on_done, data);
}

static qvt_status enter_phase(qvt_client *client, qvt_phase phase, const qvt_call_options *options,
                              qvt_silo_done *on_done, void *data)
{
    struct call call;
    QVT_TRY(call_begin(&call, client, options, on_done == NULL));
    if (phase != QVT_PHASE_ACTIVE && phase != QVT_PHASE_DRAINING && phase != QVT_PHASE_SHUTTING_DOWN) {
        qvt_error_field(call.error, "phase", "phase %d: a silo enters ACTIVE, DRAINING or SHUTTING_DOWN", (int)phase);
        return call_finish(&call);
    }
    return carry_out(&call, (struct write){.kind = WRITE_PHASE, .phase = phase}, on_done, data);
}

qvt_status qvt_client_enter_phase(qvt_client *client, qvt_phase phase, const qvt_call_options *call)
{
    return enter_phase(client, phase, call, NULL, NULL);
}

qvt_status qvt_client_enter_phase_async(qvt_client *client, qvt_phase phase, const qvt_call_options *call,
                                        qvt_silo_done *on_done, void *data)
{
    return enter_phase(client, phase, call, on_done, data);
}

static qvt_status unregister(qvt_client *client, const qvt_call_options *options, qvt_silo_done *on_done, void *data)
{
    struct call call;
    QVT_TRY(call_begin(&call, client, options, on_done == NULL));
    return carry_out(&call, (struct write){.kind = WRITE_UNREGISTER}, on_done, data);
}

qvt_status qvt_client_unregister(qvt_client *client, const qvt_call_options *call)
{
    return unregister(client, call, NULL, NULL);
}

qvt_status qvt_client_unregister_async(qvt_client *client, const qvt_call_options *call, qvt_silo_done *on_done,
                                       void *data)
{
    return unregister(client, call, on_done, data);
}

void qvt_client_set_empty(qvt_client *client, bool is_empty)
{
    if (client_takes_reports(client)) {
        facts_set_empty(&client->facts, is_empty);
    }
}

void qvt_client_note_call(qvt_client *client, const char *actor_type, uint64_t latency_us, bool failed)
{
    if (actor_type != NULL && client_takes_reports(client)) {
        call_counts_add(&client->facts.counts, actor_type, latency_us, failed);
    }
}

void qvt_client_note_method(qvt_client *client, const char *actor_type, const char *actor_id, const char *method,
                            uint64_t latency_us, bool failed)
{
    struct call_counts *counts = &client->facts.counts;
    if (atomic_load_explicit(&counts->skips_methods, memory_order_relaxed) || actor_id == NULL || method == NULL) {
        qvt_client_note_call(client, actor_type, latency_us, failed);
    } else if (actor_type != NULL && client_takes_reports(client)) {
        struct actor_call call = {.actor_type = actor_type,
                                  .actor_id = actor_id,
                                  .method = method,
                                  .latency_us = latency_us,
                                  .failed = failed};
        call.is_first_answer = !failed && facts_add_answer(&client->facts, &call);
        method_counts_add(counts, &call);
    }
}

void qvt_client_note_calls(qvt_client *client, const char *actor_type, uint64_t succeeded, uint64_t failed)
{
    if (actor_type != NULL && client_takes_reports(client)) {
        call_counts_add_many(&client->facts.counts, actor_type, succeeded, failed);
    }
}

void qvt_client_heartbeat(qvt_client *client)
{
    if (client_takes_reports(client)) {
        lease_post_hurry(&client->registration.lease);
    }
}

void qvt_client_set_health(qvt_client *client, const qvt_health *health)
{
    if (client_takes_reports(client)) {
        facts_set_health(&client->facts, health);
    }
}

qvt_status qvt_client_local_version(char *out, size_t size, const qvt_client *client, const char *actor_type)
{
    if (client_is_foreign(client)) {
        return QVT_FAILED_PRECONDITION;
    }
    return facts_local_version(facts_of(client), actor_type, out, size);
}

qvt_status qvt_client_read_registration(const qvt_client *client, qvt_registration *out)
{
    qvt_registration known;
    if (client_is_foreign(client)) {
        return QVT_FAILED_PRECONDITION;
    }
    facts_read(facts_of(client), &known);
    return options_write(out, &known, sizeof known);
}
