/* libqvt asks again and again whether a slot may leave, or has been taken. The first question begins a transfer, and
 * the wrapper's thread takes it through its stages.
 *
 *   a slot leaves:  WAITING for the proxies and for --on-drain, QUEUED, RUNNING --give, DONE
 *   a slot comes:   QUEUED, RUNNING --take, DONE
 *
 * The holder releases the slot only after --take has passed. So if anything fails, the move is given up, and the slot
 * stays with its state. If one command hangs, the others would most likely hang too. So all queued moves in that
 * direction are given up.
 *
 * A slot may also come without a state, for example after a crash of its holder. If the program still has an older
 * state of that slot, --take runs with an empty one. Until then, neither proxies nor the slots file learn that the silo
 * has the slot, and --give does not run. */
#define _GNU_SOURCE /* memfd_create */
#include "qvtctl/wrapper/handover.h"

#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/host/homes/arrivals.h"
#include "qvtctl/cli/output/report.h"

enum {
    PROXIES_PATIENCE_MS = 12000, /* longer than the tracker remembers a silent proxy */
    /* How long a slot waits for a runner: for --give since its move began, and for --take since its state came. Then it
     * stays for now, because proxies hold its requests only for 20 s. */
    GIVE_PATIENCE_MS = 13000,
    TAKE_PATIENCE_MS = 5000,
    COMPLAINT_PAUSE_MS = 5000,
    STATE_BYTES_MAX = 64 << 20
};

static size_t transfer_count(const struct handover *handover)
{
    return handover->silo->version_count * HOME_SLOTS;
}

/* The slot and the type reach the command as arguments of the shell, so they need no quoting. */
static char *with_variables(struct arena *memory, char *command)
{
    static const char HEAD[] = "export QVT_SLOT=\"$1\" QVT_ACTOR_TYPE=\"$2\"; ";
    if (command == NULL || url_has_scheme(command)) {
        return command;
    }

    char *text = command_alloc(memory, sizeof HEAD + strlen(command));
    (void)stpcpy(stpcpy(text, HEAD), command);
    return text;
}

void handover_init(struct handover *handover, struct arena *memory, const qvt_silo_options *silo, char *give,
                   char *take, uint32_t timeout_ms)
{
    *handover = (struct handover){.silo = silo,
                                  .give = with_variables(memory, give),
                                  .take = with_variables(memory, take),
                                  .lock = PTHREAD_MUTEX_INITIALIZER};
    handover->transfers = command_alloc(memory, transfer_count(handover) * sizeof *handover->transfers);
    for (size_t i = 0; i < HANDOVER_RUNNERS; i++) {
        handover->runners[i].command.timeout_ms = timeout_ms;
    }
}

static void free_runner(struct runner *runner)
{
    if (runner->transfer != NULL) {
        (void)periodic_command_advance(&runner->command, false, 0);
        (void)close(runner->file);
        runner->transfer = NULL;
    }
}

void handover_deinit(struct handover *handover)
{
    for (size_t i = 0; i < HANDOVER_RUNNERS; i++) {
        free_runner(&handover->runners[i]);
    }
    for (size_t i = 0; i < transfer_count(handover); i++) {
        buf_deinit(&handover->transfers[i].bytes);
    }
}

/* --- on the thread of libqvt --- */

static struct transfer *transfers_of(const struct handover *handover, const char *actor_type)
{
    size_t type = 0;
    while (strcmp(handover->silo->versions[type].actor_type, actor_type) != 0) {
        type++;
    }
    return &handover->transfers[type * HOME_SLOTS];
}

static void clear_transfer(struct transfer *transfer)
{
    buf_deinit(&transfer->bytes);
    *transfer = (struct transfer){.copy = transfer->copy, .kept_until_ms = transfer->kept_until_ms};
}

static void finish_transfer(struct transfer *transfer, qvt_status result)
{
    transfer->stage = STAGE_DONE;
    transfer->result = result;
    if (!transfer->is_leaving) {
        buf_deinit(&transfer->bytes);
    }
}

/* Begins the transfer for this move. False: it has begun before. */
static bool open_transfer(struct handover *handover, struct transfer *transfer, const qvt_move *move, bool is_leaving)
{
    if (transfer->term == move->term) {
        return false;
    }

    clear_transfer(transfer);
    transfer->term = move->term;
    transfer->is_leaving = is_leaving;
    transfer->stage = is_leaving ? STAGE_WAITING : STAGE_QUEUED;
    transfer->since_ms = session_now_ms();
    handover->wake(handover->data);
    return true;
}

static qvt_status result_of(const struct transfer *transfer)
{
    return transfer->stage == STAGE_DONE ? transfer->result : QVT_UNAVAILABLE;
}

/* Only this thread frees the bytes of a transfer that is DONE, so libqvt may copy them without the lock. */
qvt_status handover_give_slot(struct handover *handover, const qvt_move *move, qvt_slice *state)
{
    struct transfer *transfer = &transfers_of(handover, move->actor_type)[move->slot];

    pthread_mutex_lock(&handover->lock);
    qvt_status status = QVT_UNAVAILABLE;
    if (!transfer->copy.is_outdated) {
        (void)open_transfer(handover, transfer, move, true);
        status = result_of(transfer);
    }
    if (status == QVT_OK && transfer->has_state) {
        *state = transfer->bytes.len > 0 ? buf_slice(&transfer->bytes) : qvt_slice_text("");
    }
    pthread_mutex_unlock(&handover->lock);
    return status;
}

/* An empty state needs no command, unless it must replace an older one. */
qvt_status handover_take_slot(struct handover *handover, const qvt_move *move, qvt_slice state)
{
    struct transfer *transfer = &transfers_of(handover, move->actor_type)[move->slot];

    pthread_mutex_lock(&handover->lock);
    if (open_transfer(handover, transfer, move, false)) {
        if (buf_append_slice(&transfer->bytes, state) != QVT_OK) {
            finish_transfer(transfer, QVT_NO_MEMORY);
        } else if (state.len == 0 && !transfer->copy.exists) {
            finish_transfer(transfer, QVT_OK);
        }
        transfer->copy.exists |= state.len > 0;
        transfer->copy.incarnation =
            handover->incarnation; /* the silo may lose its lease before it sees the handover */
    }
    const qvt_status status = result_of(transfer);
    pthread_mutex_unlock(&handover->lock);
    return status;
}

void handover_on_move(struct handover *handover, const qvt_move *move)
{
    if (move->step == QVT_MOVE_PACKED || move->step == QVT_MOVE_LEFT || move->step == QVT_MOVE_STAYED) {
        pthread_mutex_lock(&handover->lock);
        clear_transfer(&transfers_of(handover, move->actor_type)[move->slot]);
        pthread_mutex_unlock(&handover->lock);
    }
}

static void mark_copy(struct handover *handover, struct transfer *transfer, bool is_outdated)
{
    const size_t index = (size_t)(transfer - handover->transfers);
    transfer->copy.is_outdated = is_outdated;
    slots_file_mark(handover->slots_file, index / HOME_SLOTS, index % HOME_SLOTS, is_outdated);
}

/* If the previous holder is an earlier incarnation of this wrapper, the program's copy is still the newest. */
static void record_arrival(struct handover *handover, struct transfer *transfer, const struct slot_arrival *arrival)
{
    struct slot_copy *copy = &transfer->copy;
    const bool was_elsewhere =
        arrival->is_handed_over || (arrival->previous_holder != 0 && arrival->previous_holder != copy->incarnation);
    const bool has_brought_state = transfer->term == arrival->term;
    const bool is_taken = has_brought_state && result_of(transfer) == QVT_OK;

    if (handover->take != NULL && copy->exists && was_elsewhere && !is_taken) {
        if (!has_brought_state) {
            clear_transfer(transfer);
        }
        mark_copy(handover, transfer, true);
        handover->wake(handover->data);
    }

    copy->exists = true;
    copy->arrival_term = arrival->term;
    copy->incarnation = handover->incarnation;
}

void handover_on_held(struct handover *handover, const qvt_held_slots *held)
{
    const struct held_slots *slots = held_slots_of(held);
    struct transfer *transfers = transfers_of(handover, held->actor_type);

    pthread_mutex_lock(&handover->lock);
    handover->incarnation = slots->incarnation;
    for (size_t slot = 0; slot < HOME_SLOTS; slot++) {
        const struct slot_arrival *arrival = &slots->arrivals[slot];
        if (arrival->term != 0 && arrival->term != transfers[slot].copy.arrival_term) {
            record_arrival(handover, &transfers[slot], arrival);
        }
    }
    pthread_mutex_unlock(&handover->lock);
}

bool handover_keep_slots(struct handover *handover, const char *actor_type, const uint8_t *busy, uint8_t *kept)
{
    struct transfer *transfers = transfers_of(handover, actor_type);

    pthread_mutex_lock(&handover->lock);
    for (size_t slot = 0; slot < HOME_SLOTS; slot++) {
        kept[slot] = kept[slot] && !transfers[slot].copy.is_outdated;
    }

    const int64_t now_ms = session_now_ms();
    for (size_t slot = 0; busy != NULL && slot < HOME_SLOTS; slot++) {
        kept[slot] = kept[slot] && now_ms >= handover->leaving_until_ms;
        if (kept[slot] || busy[slot]) {
            handover->kept_until_ms = transfers[slot].kept_until_ms = now_ms + HOME_KEEP_MS;
        }
    }
    pthread_mutex_unlock(&handover->lock);
    return handover->is_late;
}

/* --- on the wrapper's thread --- */

/* False: it is too soon after the last logged fault. */
static bool may_log_fault(struct handover *handover, int64_t now_ms)
{
    if (handover->fault_logged_ms != 0 && now_ms - handover->fault_logged_ms < COMPLAINT_PAUSE_MS) {
        return false;
    }
    handover->fault_logged_ms = now_ms;
    return true;
}

/* Whether --take runs without a move, only to empty the program's outdated copy. */
static bool is_emptying(const struct transfer *transfer)
{
    return transfer->term == 0 && transfer->stage != STAGE_NONE;
}

/* The slot gets its requests even if --take has failed to empty it, because no other silo serves it. */
static void advance_outdated_copy(struct handover *handover, struct transfer *transfer, int64_t now_ms)
{
    if (transfer->stage != STAGE_NONE && transfer->stage != STAGE_DONE) {
        return;
    }

    const bool is_replaced = result_of(transfer) == QVT_OK;
    if (!is_replaced && !is_emptying(transfer)) {
        clear_transfer(transfer);
        transfer->stage = STAGE_QUEUED;
        transfer->since_ms = now_ms;
        return;
    }

    if (!is_replaced) {
        report_notice("warning: slot %zu may have an outdated state, because --take has not accepted an empty one",
                      (size_t)(transfer - handover->transfers) % HOME_SLOTS);
    }
    mark_copy(handover, transfer, false);
    handover->has_replaced_copy = true;
}

/* The tracker's answer about the proxies counts only if the wrapper asked after the move began, and after its
 * last promise to keep the slot had ended. */
static void advance_waiting_transfer(struct handover *handover, struct transfer *transfer,
                                     const struct handover_facts *facts)
{
    const size_t index = (size_t)(transfer - handover->transfers), slot = index % HOME_SLOTS;
    const struct proxies_view *view = &facts->poller->views[index / HOME_SLOTS];
    const bool is_known = view->asked_ms > transfer->since_ms && view->asked_ms > transfer->kept_until_ms;
    const bool awaits_save = facts->save != SAVE_NEEDLESS && (facts->is_draining || view->is_draining);
    const bool is_quiet = view->is_complete && (!view->has_proxies || view->quiet_moves[slot] == transfer->term);

    if (awaits_save && facts->save == SAVE_FAILED) {
        finish_transfer(transfer, QVT_INTERNAL);
    } else if (is_known && !awaits_save && handover->give == NULL) {
        finish_transfer(transfer, QVT_OK);
    } else if (is_known && !awaits_save && is_quiet) {
        transfer->stage = STAGE_QUEUED;
    } else if (facts->save != SAVE_RUNNING && facts->now_ms - transfer->since_ms >= PROXIES_PATIENCE_MS) {
        finish_transfer(transfer, QVT_DEADLINE_EXCEEDED);
        if (may_log_fault(handover, facts->now_ms)) {
            report_notice("slot %zu stays for now: a proxy may still have a request in flight", slot);
        }
    }
}

static void give_up_queued_transfers(struct handover *handover, bool is_leaving)
{
    for (struct transfer *transfer = handover->transfers; transfer < handover->transfers + transfer_count(handover);
         transfer++) {
        if (transfer->stage == STAGE_QUEUED && transfer->is_leaving == is_leaving) {
            finish_transfer(transfer, QVT_INTERNAL);
        }
    }
}

static void fail_run(struct handover *handover, struct runner *runner, const char *fault,
                     const struct handover_facts *facts)
{
    finish_transfer(runner->transfer, QVT_INTERNAL);
    if (!is_emptying(runner->transfer)) {
        qvt_client_note_calls(facts->client, runner->command.arguments[1], 0, 1);
    }
    runner->command.has_logged_fault = !may_log_fault(handover, facts->now_ms);
    periodic_command_log_fault(&runner->command, fault);
    if (!runner->command.has_exited) {
        give_up_queued_transfers(handover, runner->transfer->is_leaving);
    }
}

static bool read_state(struct transfer *transfer, int file, size_t len)
{
    transfer->has_state = len == 0 || (buf_reserve(&transfer->bytes, len) == QVT_OK &&
                                       pread(file, transfer->bytes.data, len, 0) == (ssize_t)len);
    transfer->bytes.len = transfer->has_state ? len : 0;
    return transfer->has_state;
}

static void advance_run(struct handover *handover, struct runner *runner, const struct handover_facts *facts)
{
    struct transfer *transfer = runner->transfer;
    struct stat file = {.st_size = 0};
    if (transfer->term != runner->term || transfer->stage != STAGE_RUNNING) {
        free_runner(runner);
        return;
    }

    const enum periodic_result result = runner->result;
    if (result == PERIODIC_FAILED) {
        fail_run(handover, runner, runner->command.fault, facts);
    } else if (transfer->is_leaving && (fstat(runner->file, &file) != 0 || file.st_size > STATE_BYTES_MAX)) {
        fail_run(handover, runner, "printed more than 64 MiB", facts);
    } else if (result == PERIODIC_PASSED) {
        if (transfer->is_leaving && !read_state(transfer, runner->file, (size_t)file.st_size)) {
            finish_transfer(transfer, QVT_NO_MEMORY);
        } else {
            finish_transfer(transfer, QVT_OK);
        }
    }

    if (transfer->stage == STAGE_DONE) {
        free_runner(runner);
    }
}

/* Returns a file in memory with the transfer's bytes. -1: out of memory or descriptors. */
static int open_state_file(const struct transfer *transfer)
{
    const int file = memfd_create("state", MFD_CLOEXEC);
    const size_t len = transfer->bytes.len;
    if (file >= 0 && len > 0 && pwrite(file, transfer->bytes.data, len, 0) != (ssize_t)len) {
        (void)close(file);
        return -1;
    }
    return file;
}

static void begin_run(struct handover *handover, struct runner *runner, struct transfer *transfer)
{
    const size_t index = (size_t)(transfer - handover->transfers);
    runner->file = open_state_file(transfer);
    if (runner->file < 0) {
        finish_transfer(transfer, QVT_NO_MEMORY);
        return;
    }

    snprintf(runner->slot, sizeof runner->slot, "%zu", index % HOME_SLOTS);
    runner->command = (struct periodic_command){
        .flag = transfer->is_leaving ? "--give" : "--take",
        .text = transfer->is_leaving ? handover->give : handover->take,
        .timeout_ms = runner->command.timeout_ms,
        .arguments = {runner->slot, handover->silo->versions[index / HOME_SLOTS].actor_type},
        .method = transfer->is_leaving ? "GET" : "PUT",
        .input = transfer->is_leaving ? 0 : runner->file,
        .result = transfer->is_leaving ? runner->file : 0,
    };

    runner->transfer = transfer;
    runner->term = transfer->term;
    runner->result = PERIODIC_NO_RESULT;
    transfer->stage = STAGE_RUNNING;
}

/* A slot that comes goes first, because its callers have waited for --give already. Otherwise the older one does. */
static bool runs_before(const struct transfer *a, const struct transfer *b)
{
    if (a->is_leaving != b->is_leaving) {
        return b->is_leaving;
    }
    return a->since_ms < b->since_ms;
}

/* NULL: no transfer is queued. */
static struct transfer *next_queued(const struct handover *handover)
{
    struct transfer *next = NULL;
    for (struct transfer *transfer = handover->transfers; transfer < handover->transfers + transfer_count(handover);
         transfer++) {
        if (transfer->stage == STAGE_QUEUED && (next == NULL || runs_before(transfer, next))) {
            next = transfer;
        }
    }
    return next;
}

static void advance_transfer(struct handover *handover, struct transfer *transfer, const struct handover_facts *facts)
{
    if (transfer->stage == STAGE_NONE || transfer->stage == STAGE_DONE) {
        return;
    }

    handover->is_busy = true;
    if (facts->is_draining && transfer->is_leaving) {
        handover->leaving_until_ms = facts->now_ms + HOME_DRAIN_GAP_MS;
    }

    if (facts->is_program_down) {
        finish_transfer(transfer, transfer->is_leaving ? QVT_OK : QVT_FAILED_PRECONDITION);
    } else if (transfer->stage == STAGE_WAITING) {
        advance_waiting_transfer(handover, transfer, facts);
    } else if (transfer->stage == STAGE_QUEUED && !is_emptying(transfer) &&
               facts->now_ms - transfer->since_ms >= (transfer->is_leaving ? GIVE_PATIENCE_MS : TAKE_PATIENCE_MS)) {
        finish_transfer(transfer, QVT_DEADLINE_EXCEEDED);
    }
    handover->has_waiting |= transfer->stage == STAGE_WAITING;
}

/* Call this without the lock, because a fork takes long, and libqvt's thread also sends the heartbeats. */
static void advance_commands(struct handover *handover)
{
    for (struct runner *runner = handover->runners; runner < handover->runners + HANDOVER_RUNNERS; runner++) {
        if (runner->transfer != NULL && runner->result == PERIODIC_NO_RESULT) {
            runner->result = periodic_command_advance(&runner->command, true, session_now_ms());
        }
    }
}

void handover_advance(struct handover *handover, const struct handover_facts *facts)
{
    struct runner *const runners = handover->runners;

    advance_commands(handover);

    pthread_mutex_lock(&handover->lock);
    handover->is_busy = handover->has_waiting = false;
    for (size_t i = 0; i < transfer_count(handover); i++) {
        advance_transfer(handover, &handover->transfers[i], facts);
    }

    for (struct runner *runner = runners; runner < runners + HANDOVER_RUNNERS; runner++) {
        if (runner->transfer != NULL) {
            advance_run(handover, runner, facts);
        }
    }

    for (size_t i = 0; i < transfer_count(handover); i++) {
        if (handover->transfers[i].copy.is_outdated) {
            advance_outdated_copy(handover, &handover->transfers[i], facts->now_ms);
            handover->is_busy = true;
        }
    }

    for (struct runner *runner = runners; runner < runners + HANDOVER_RUNNERS; runner++) {
        if (runner->transfer != NULL) {
            continue;
        }
        struct transfer *next = next_queued(handover);
        if (next != NULL) {
            begin_run(handover, runner, next);
        }
    }
    pthread_mutex_unlock(&handover->lock);

    advance_commands(handover);
    if (handover->has_replaced_copy) {
        handover->has_replaced_copy = false;
        slots_file_rewrite(handover->slots_file);
    }
}
