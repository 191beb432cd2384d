/* libqvt asks again and again whether a slot may leave, or has been taken. The first question makes a parcel, and the wrapper's
 * thread takes it through its stages.
 *
 *   a slot leaves:  WAITING for the proxies and for --on-drain, QUEUED, RUNNING --give, DONE
 *   a slot comes:   QUEUED, RUNNING --take, DONE
 *
 * The holder releases the slot only after --take has passed. So if anything fails, the move is given up, and the slot stays with
 * its state. If one command hangs, the others would most likely hang too. So all queued moves in that direction are given up. */
#define _GNU_SOURCE /* memfd_create */
#include "client/wrapper/handover.h"

#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/output/report.h"

enum {
    PROXIES_PATIENCE_MS = 12000, /* longer than the tracker remembers a silent proxy */
    /* Since its move began, and since its state came. A slot that waits longer for a runner stays for now, because proxies
     * hold its requests only for 20 s. */
    GIVE_PATIENCE_MS = 13000,
    TAKE_PATIENCE_MS = 5000,
    COMPLAINT_PAUSE_MS = 5000,
    STATE_BYTES_MAX = 64 << 20
};

static size_t parcel_count(const struct handover *handover)
{
    return handover->silo->version_count * HOME_SLOTS;
}

/* The slot and the type reach the command as arguments of the shell, so they need no quoting. */
static char *with_variables(struct arena *memory, const char *command)
{
    static const char HEAD[] = "export QVT_SLOT=\"$1\" QVT_ACTOR_TYPE=\"$2\"; ";
    if (command == NULL) {
        return NULL;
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
    handover->parcels = command_alloc(memory, parcel_count(handover) * sizeof *handover->parcels);
    for (size_t i = 0; i < HANDOVER_RUNNERS; i++) {
        handover->runners[i].chore.timeout_ms = timeout_ms;
    }
}

static void free_runner(struct runner *runner)
{
    if (runner->parcel != NULL) {
        (void)chore_advance(&runner->chore, false, 0);
        (void)close(runner->file);
        runner->parcel = NULL;
    }
}

void handover_deinit(struct handover *handover)
{
    for (size_t i = 0; i < HANDOVER_RUNNERS; i++) {
        free_runner(&handover->runners[i]);
    }
    for (size_t i = 0; i < parcel_count(handover); i++) {
        buf_deinit(&handover->parcels[i].state);
    }
}

/* --- on the thread of libqvt --- */

static struct parcel *parcels_of(const struct handover *handover, const char *actor_type)
{
    size_t type = 0;
    while (strcmp(handover->silo->versions[type].actor_type, actor_type) != 0) {
        type++;
    }
    return &handover->parcels[type * HOME_SLOTS];
}

static void clear_parcel(struct parcel *parcel)
{
    buf_deinit(&parcel->state);
    *parcel = (struct parcel){.was_here = parcel->was_here};
}

static void finish(struct parcel *parcel, qvt_status result)
{
    parcel->stage = PARCEL_DONE;
    parcel->result = result;
    if (!parcel->is_leaving) {
        buf_deinit(&parcel->state);
    }
}

/* True: the parcel is of a new move. */
static bool open_parcel(struct handover *handover, struct parcel *parcel, const qvt_move *move, bool is_leaving)
{
    if (parcel->term == move->term) {
        return false;
    }
    clear_parcel(parcel);
    parcel->term = move->term;
    parcel->is_leaving = is_leaving;
    parcel->stage = is_leaving ? PARCEL_WAITING : PARCEL_QUEUED;
    parcel->since_ms = session_now_ms();
    handover->wake(handover->data);
    return true;
}

static qvt_status result_of(const struct parcel *parcel)
{
    return parcel->stage == PARCEL_DONE ? parcel->result : QVT_UNAVAILABLE;
}

/* Only this thread frees the state of a parcel that is DONE, so libqvt may copy it without the lock. */
qvt_status handover_give_slot(struct handover *handover, const qvt_move *move, qvt_slice *state)
{
    struct parcel *parcel = &parcels_of(handover, move->actor_type)[move->slot];
    pthread_mutex_lock(&handover->lock);
    (void)open_parcel(handover, parcel, move, true);
    const qvt_status status = result_of(parcel);
    if (status == QVT_OK && parcel->has_state) {
        *state = parcel->state.len > 0 ? buf_slice(&parcel->state) : qvt_slice_text("");
    }
    pthread_mutex_unlock(&handover->lock);
    return status;
}

/* An empty state needs no command, unless it must replace an older one. */
qvt_status handover_take_slot(struct handover *handover, const qvt_move *move, qvt_slice state)
{
    struct parcel *parcel = &parcels_of(handover, move->actor_type)[move->slot];
    pthread_mutex_lock(&handover->lock);
    if (open_parcel(handover, parcel, move, false)) {
        if (buf_append_slice(&parcel->state, state) != QVT_OK) {
            finish(parcel, QVT_NO_MEMORY);
        } else if (state.len == 0 && !parcel->was_here) {
            finish(parcel, QVT_OK);
        }
        parcel->was_here |= state.len > 0;
    }
    const qvt_status status = result_of(parcel);
    pthread_mutex_unlock(&handover->lock);
    return status;
}

void handover_on_move(struct handover *handover, const qvt_move *move)
{
    if (move->step == QVT_MOVE_PACKED || move->step == QVT_MOVE_LEFT || move->step == QVT_MOVE_STAYED) {
        pthread_mutex_lock(&handover->lock);
        clear_parcel(&parcels_of(handover, move->actor_type)[move->slot]);
        pthread_mutex_unlock(&handover->lock);
    }
}

void handover_on_held(struct handover *handover, const qvt_held_slots *held)
{
    struct parcel *parcels = parcels_of(handover, held->actor_type);
    pthread_mutex_lock(&handover->lock);
    for (size_t slot = 0; slot < HOME_SLOTS; slot++) {
        parcels[slot].was_here |= held->is_held[slot];
    }
    pthread_mutex_unlock(&handover->lock);
}

/* --- on the wrapper's thread --- */

/* False: it is too soon after the last complaint. */
static bool may_complain(struct handover *handover, int64_t now_ms)
{
    const bool may = handover->complained_ms == 0 || now_ms - handover->complained_ms >= COMPLAINT_PAUSE_MS;
    handover->complained_ms = may ? now_ms : handover->complained_ms;
    return may;
}

/* Only an answer from after the beginning of the move tells of it. */
static void follow_waiting(struct handover *handover, struct parcel *parcel, const struct handover_facts *facts)
{
    const size_t index = (size_t)(parcel - handover->parcels), slot = index % HOME_SLOTS;
    const struct proxies_view *view = &facts->lookout->views[index / HOME_SLOTS];
    const bool is_known = view->asked_ms > parcel->since_ms;
    const bool awaits_save = facts->save != SAVE_NEEDLESS && (facts->is_draining || view->is_draining);
    const bool is_quiet = view->is_complete && (!view->has_proxies || view->quiet_moves[slot] == parcel->term);
    if (awaits_save && facts->save == SAVE_FAILED) {
        finish(parcel, QVT_INTERNAL);
    } else if (is_known && !awaits_save && handover->give == NULL) {
        finish(parcel, QVT_OK);
    } else if (is_known && !awaits_save && is_quiet) {
        parcel->stage = PARCEL_QUEUED;
    } else if (facts->save != SAVE_RUNNING && facts->now_ms - parcel->since_ms >= PROXIES_PATIENCE_MS) {
        finish(parcel, QVT_DEADLINE_EXCEEDED);
        if (may_complain(handover, facts->now_ms)) {
            (void)report(EXIT_DONE, "slot %zu stays for now: a proxy may still have a request in flight", slot);
        }
    }
}

static void give_up_queued(struct handover *handover, bool is_leaving)
{
    for (struct parcel *parcel = handover->parcels; parcel < handover->parcels + parcel_count(handover); parcel++) {
        if (parcel->stage == PARCEL_QUEUED && parcel->is_leaving == is_leaving) {
            finish(parcel, QVT_INTERNAL);
        }
    }
}

static void fail_run(struct handover *handover, struct runner *runner, const char *fault,
                     const struct handover_facts *facts)
{
    finish(runner->parcel, QVT_INTERNAL);
    qvt_client_note_calls(facts->client, runner->chore.arguments[1], 0, 1);
    runner->chore.has_complained = !may_complain(handover, facts->now_ms);
    chore_complain(&runner->chore, fault);
    if (!runner->chore.has_exited) {
        give_up_queued(handover, runner->parcel->is_leaving);
    }
}

static bool read_state(struct parcel *parcel, int file, size_t len)
{
    parcel->has_state = len == 0 || (buf_reserve(&parcel->state, len) == QVT_OK &&
                                     pread(file, parcel->state.data, len, 0) == (ssize_t)len);
    parcel->state.len = parcel->has_state ? len : 0;
    return parcel->has_state;
}

static void follow_run(struct handover *handover, struct runner *runner, const struct handover_facts *facts)
{
    struct parcel *parcel = runner->parcel;
    struct stat file = {.st_size = 0};
    if (parcel->term != runner->term || parcel->stage != PARCEL_RUNNING) {
        free_runner(runner);
        return;
    }
    const enum chore_result result = runner->result;
    if (result == CHORE_FAILED) {
        fail_run(handover, runner, runner->chore.fault, facts);
    } else if (parcel->is_leaving && (fstat(runner->file, &file) != 0 || file.st_size > STATE_BYTES_MAX)) {
        fail_run(handover, runner, "printed more than 64 MiB", facts);
    } else if (result == CHORE_PASSED) {
        const bool is_read = !parcel->is_leaving || read_state(parcel, runner->file, (size_t)file.st_size);
        finish(parcel, is_read ? QVT_OK : QVT_NO_MEMORY);
    }
    if (parcel->stage == PARCEL_DONE) {
        free_runner(runner);
    }
}

/* -1: out of memory or descriptors. */
static int open_file(const struct parcel *parcel)
{
    const int file = memfd_create("state", MFD_CLOEXEC);
    const size_t len = parcel->state.len;
    if (file >= 0 && len > 0 && pwrite(file, parcel->state.data, len, 0) != (ssize_t)len) {
        (void)close(file);
        return -1;
    }
    return file;
}

static void begin_run(struct handover *handover, struct runner *runner, struct parcel *parcel)
{
    const size_t index = (size_t)(parcel - handover->parcels);
    runner->file = open_file(parcel);
    if (runner->file < 0) {
        finish(parcel, QVT_NO_MEMORY);
        return;
    }
    snprintf(runner->slot, sizeof runner->slot, "%zu", index % HOME_SLOTS);
    runner->chore = (struct chore){
        .flag = parcel->is_leaving ? "--give" : "--take",
        .command = parcel->is_leaving ? handover->give : handover->take,
        .timeout_ms = runner->chore.timeout_ms,
        .arguments = {runner->slot, handover->silo->versions[index / HOME_SLOTS].actor_type},
        .input = parcel->is_leaving ? 0 : runner->file,
        .result = parcel->is_leaving ? runner->file : 0,
    };
    runner->parcel = parcel;
    runner->term = parcel->term;
    runner->result = CHORE_NO_NEWS;
    parcel->stage = PARCEL_RUNNING;
}

/* The oldest one. A slot that comes goes first, because its callers have waited for --give already. NULL: none is queued. */
static struct parcel *next_queued(const struct handover *handover)
{
    struct parcel *next = NULL;
    for (struct parcel *parcel = handover->parcels; parcel < handover->parcels + parcel_count(handover); parcel++) {
        if (parcel->stage == PARCEL_QUEUED &&
            (next == NULL ||
             (parcel->is_leaving == next->is_leaving ? parcel->since_ms < next->since_ms : next->is_leaving))) {
            next = parcel;
        }
    }
    return next;
}

static void follow_parcel(struct handover *handover, struct parcel *parcel, const struct handover_facts *facts)
{
    if (parcel->stage == PARCEL_NONE || parcel->stage == PARCEL_DONE) {
        return;
    }
    handover->is_busy = true;
    if (facts->is_program_down) {
        finish(parcel, parcel->is_leaving ? QVT_OK : QVT_FAILED_PRECONDITION);
    } else if (parcel->stage == PARCEL_WAITING) {
        follow_waiting(handover, parcel, facts);
    } else if (parcel->stage == PARCEL_QUEUED &&
               facts->now_ms - parcel->since_ms >= (parcel->is_leaving ? GIVE_PATIENCE_MS : TAKE_PATIENCE_MS)) {
        finish(parcel, QVT_DEADLINE_EXCEEDED);
    }
    handover->has_waiting |= parcel->stage == PARCEL_WAITING;
}

/* Without the lock, because a fork takes long, and libqvt's thread also sends the heartbeats. */
static void advance_commands(struct handover *handover)
{
    for (struct runner *runner = handover->runners; runner < handover->runners + HANDOVER_RUNNERS; runner++) {
        if (runner->parcel != NULL && runner->result == CHORE_NO_NEWS) {
            runner->result = chore_advance(&runner->chore, true, session_now_ms());
        }
    }
}

void handover_advance(struct handover *handover, const struct handover_facts *facts)
{
    struct runner *const runners = handover->runners;
    struct parcel *next;
    advance_commands(handover);
    pthread_mutex_lock(&handover->lock);
    handover->is_busy = handover->has_waiting = false;
    for (size_t i = 0; i < parcel_count(handover); i++) {
        follow_parcel(handover, &handover->parcels[i], facts);
    }
    for (struct runner *runner = runners; runner < runners + HANDOVER_RUNNERS; runner++) {
        if (runner->parcel != NULL) {
            follow_run(handover, runner, facts);
        }
    }
    for (struct runner *runner = runners; runner < runners + HANDOVER_RUNNERS; runner++) {
        if (runner->parcel == NULL && (next = next_queued(handover)) != NULL) {
            begin_run(handover, runner, next);
        }
    }
    pthread_mutex_unlock(&handover->lock);
    advance_commands(handover);
}
