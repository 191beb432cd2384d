/* A model of homes (docs/actors/homes.md) for the model checker spin: one slot with one actor, a few silos, and the tracker.
 * docs/internals/model.md says what it promises, and README.md what it leaves out. check.sh runs the searches.
 *
 * The language looks like C. A process repeats its `do` loop, and each `::` is one possible step, written as
 * `condition -> effect`. `d_step` and `atomic` make a step indivisible. spin tries all orders of all possible steps.
 * `inline` is a macro, `(a -> b : c)` is C's `a ? b : c`, and `if :: a -> b :: else fi` is C's `if (a) b`. */

/* -DWITHOUT=NAME takes one rule back. The place where RULE(NAME) stands explains the rule. */
mtype = {
    NO_RULE, INCARNATIONS, LAST_LEASE, DOUBT_RECENT_LEASES, STOP_WITHOUT_LEASE, NEW_AFTER_LAPSE, LAPSE_BEFORE_ANSWER,
    DROP_WITH_INCARNATION, HOLDER_STOPS, TARGET_WAITS, TERM_IN_PACKETS, TERM_IN_RELEASE, NEW_TERM_TO_STAY,
    PACKETS_NEED_THEIR_TERM, PACKETS_NEED_LEASE, RELEASE_IS_FINAL, DROP_AFTER_RELEASE, MARK_TRAVELLED, HOLD,
    HOLD_STOPS_RELEASES, HOLD_STOPS_GIVING_UP, CLAIMS, CLAIMS_FOR_OTHERS, HIGHEST_TERM_WINS, DOUBTFUL_TERM,
    RENEWALS_NEED_CLAIMS, DEAF_WHILE_REGISTERING, TOO_LATE, KNOWS_MORE, FORGET_RECORD,
    PROOF_NEEDS_LOCK, PROOF_NAMES_INSTANCE, AGE_RESTARTS, DELETION_IS_REMEMBERED, CREATE_SPARES_HOLDERS,
    SENDER_STAYS_STOPPED
};
#ifndef WITHOUT
#define WITHOUT NO_RULE
#endif
#define RULE(name) (WITHOUT != name)

#ifndef WORLD
#define WORLD moves = 1; crashes = 1
#define SILOS 2 /* or 3 */
#endif

/* How often each event may still happen. WORLD sets the numbers. */
byte moves, give_ups, drains, crashes, pauses, unregistrations, lost_renewals, repeats;
byte empty_stores, older_copies, unnoticed_copies;
byte restarts, twins, deletions, creations;
bool is_calm;    /* these events have ceased, and so have calls */
bool is_excused; /* the store lost data and no tracker noticed, so only the state after the calm is checked */
#define MAY(events) (!is_calm && events > 0)

/* The sizes of arrays. spin reports an error if a world needs more. */
#define TERMS 10
#define RECORDS 9
#define HISTORIES 3

/* ---- the tracker's store ---- */

/* The incarnations of silo 0 are 10, 11, 12 and so on. Those of silo 1 begin at 20. A silo gets at most ten. */
#define NOBODY 0
#define SILO_OF(number) ((number) / 10 - 1)

/* The state of the slot, as struct home_slot in common/rules/homes/home.h. */
typedef Record { byte holder; byte term; byte target; byte target_term };
#define IS_NEWER(a, b) (a.term > b.term || (a.term == b.term && a.target_term > b.target_term))

/* All records that the slot had under one store id, because a watch may show them late. */
typedef History { Record records[RECORDS]; byte newest };

/* What the store says about a silo. */
typedef Entry { byte incarnation; bool is_dead; bool is_lease_over; bool is_draining };

History histories[HISTORIES];
byte store_id = 1; /* grows when the tracker notices a loss of data */
Entry entries[SILOS];
bool is_on_hold;
bool is_store_old = true; /* it has lost nothing for one lease time */
bool remembers_holders;   /* the tracker saw holders before the cluster was deleted, and their leases may hold */
byte proven[SILOS];       /* the predecessor of the silo that has ended for certain */
byte doubtful_term; /* moves up to this term began before the last loss */

/* The clock gives terms and incarnations, so they go on growing after a loss. */
byte last_term = 1, last_incarnation[SILOS];
bool has_copy; byte copy_newest; Entry copy_entries[SILOS]; /* an older copy of the store */

#define HISTORY(id) histories[id - 1]
#define NEWEST_OF(id) HISTORY(id).records[HISTORY(id).newest]
#define SLOT NEWEST_OF(store_id)

/* ---- the silos, and what they send ---- */

/* client/lib/host/homes/state.h. STOPPING stands for SLOT_ASKING too, so the actor may run until its packet is sent. */
mtype:Phase = { ELSEWHERE, COMING, HELD, STOPPING, DECLINING, SENDING, RELEASING, GIVING_UP };
mtype:Stage = { UNREGISTERED, ASKING, ANSWERED, REGISTERED }; /* of the registration */

/* A copy of the actor's state is CURRENT if it has every acknowledged effect. The state in storage always has. */
mtype:State = { ABSENT, CURRENT, STALE };

/* One message waits for the actor at the start. It has TRAVELLED if it is also in a packet. */
mtype:Mailbox = { EMPTY, WAITING, TRAVELLED };

typedef Silo {
    byte incarnation;
    bool has_given_up; /* that incarnation */
    byte lease_from;   /* the store id that granted its lease; 0: the lease has lapsed */
    byte claims_at;    /* the store id that has its claim; 0: the silo is registering */
    Record record;     /* as the silo last saw it */
    mtype:Phase phase = ELSEWHERE;
    mtype:State state = ABSENT;
    mtype:Mailbox mailbox = EMPTY;
    byte packet; /* the term of the packet that it has put aside; 0: none */
    mtype:Stage stage = UNREGISTERED;
    Record claim;      /* ASKING: the request */
    byte granted;      /* ANSWERED: the incarnation in the answer */
    byte granted_from; /* ANSWERED: the store id in the answer */
    byte proof;        /* the incarnation of the instance that its lock file named at the start */
};
Silo silos[SILOS];

/* A process that still lives after its twin has started with the same silo id. It hears nothing of the tracker any
 * more, and has this incarnation until its lease lapses. */
byte ghost; bool ghost_runs;

/* What was sent for the move with a term. It stays here, so it may arrive late, or again. */
typedef Sent {
    bool has_packet; mtype:State state = ABSENT; bool has_message;
    bool is_taken; bool is_released; bool is_given_up
};
Sent sent[TERMS];
#define FIRST_MOVE 2 /* its term. Without a check of terms, what was sent for it counts for later moves too */

byte deliveries; /* of the waiting message: the actor handled it, or its sender got it back to send it again */
byte look; hidden byte i; hidden Record fresh; /* scratch values within a step */

#define ME silos[s] /* s is the number of the silo whose step it is */
#define HAS_LEASE(s) (silos[s].lease_from != 0)
#define IS_ME(number) (number != NOBODY && number == ME.incarnation && !ME.has_given_up)

/* next_turn in actor.c. A silo runs the actor only while its lease holds. The holder stops it before it sends the
 * packet. If it gives the move up after that, the actor waits for the tracker, because the target may still open the packet.
 * The target starts it only when it has become the holder. */
#define RUNS(s) ((HAS_LEASE(s) || !RULE(STOP_WITHOUT_LEASE)) && (silos[s].phase == HELD || \
    silos[s].phase == STOPPING || silos[s].phase == DECLINING || \
    (silos[s].phase == GIVING_UP && !RULE(SENDER_STAYS_STOPPED)) || \
    (silos[s].phase == RELEASING && !RULE(HOLDER_STOPS)) || (silos[s].phase == COMING && !RULE(TARGET_WAITS))))

#define promise(condition, text) if :: !(condition) -> printf(text); assert(false) :: else fi

/* The language cannot assign a struct. */
#define set(to, a, b, c, d) to.holder = a; to.term = b; to.target = c; to.target_term = d
#define copy(to, from) set(to, from.holder, from.term, from.target, from.target_term)
#define clear(to) set(to, NOBODY, 0, NOBODY, 0)
#define set_entry(to, a, b, c, d) to.incarnation = a; to.is_dead = b; to.is_lease_over = c; to.is_draining = d
#define copy_entry(to, from) set_entry(to, from.incarnation, from.is_dead, from.is_lease_over, from.is_draining)

/* ---- a silo: client/lib/host/homes ---- */

inline deliver() {
    deliveries = (is_excused -> 0 : deliveries + 1);
    promise(deliveries <= 1, "BROKEN: the waiting message is handled twice\n")
}

/* The sender may repeat a message that it gets back, unless the message has travelled. */
inline drop_actor() {
    if :: ME.mailbox == WAITING || (ME.mailbox == TRAVELLED && !RULE(MARK_TRAVELLED)) -> deliver() :: else fi;
    ME.state = ABSENT; ME.mailbox = EMPTY
}

/* slot_apply_record in slot.c */
inline follow(new) {
    if
    :: IS_ME(new.holder) && ME.phase == COMING ->
        /* Under any other term than the packet's, somebody may have run the actor since. */
        if :: ME.packet != 0 && (new.term == ME.record.target_term || !RULE(PACKETS_NEED_THEIR_TERM)) ->
            ME.state = sent[ME.packet].state; ME.mailbox = (sent[ME.packet].has_message -> WAITING : EMPTY)
           :: else fi
    :: IS_ME(new.holder) && ME.phase != COMING && (ME.phase != RELEASING || !RULE(DROP_AFTER_RELEASE)) ->
        /* The holder goes on from memory, but only if it has not asked for the release. */
        ME.mailbox = (ME.mailbox == EMPTY -> EMPTY : WAITING)
    :: else -> if :: ME.phase != ELSEWHERE -> drop_actor() :: else fi
    fi;
    ME.packet = 0;
    ME.phase = (IS_ME(new.holder) -> (new.target == NOBODY -> HELD : STOPPING)
                                   : (IS_ME(new.target) -> COMING : ELSEWHERE));
    copy(ME.record, new)
}

/* Other silos may have run the actor, so nothing in memory counts any more. */
inline give_up_incarnation() {
    if :: RULE(DROP_WITH_INCARNATION) -> drop_actor() :: else fi;
    ME.has_given_up = (ME.incarnation != NOBODY); ME.lease_from = 0; ME.phase = ELSEWHERE; ME.packet = 0
}

/* host_registers in host.c. A silo whose lease has lapsed must become a new incarnation. Its claim is the record that
 * it last saw, even if another silo holds the slot.
 * Until the answer it takes no record and no renewal, so the claim stays true. */
inline ask_to_register() {
    printf("silo %d sends its registration\n", s);
    if :: !HAS_LEASE(s) && RULE(NEW_AFTER_LAPSE) -> give_up_incarnation() :: else fi;
    if :: RULE(CLAIMS) && (RULE(CLAIMS_FOR_OTHERS) || IS_ME(ME.record.holder)) -> copy(ME.claim, ME.record) :: else fi;
    ME.claims_at = (RULE(DEAF_WHILE_REGISTERING) -> 0 : ME.claims_at);
    ME.stage = ASKING; ME.granted = NOBODY; ME.granted_from = 0
}

/* host_registered in host.c. The lease may also have lapsed while the registration was under way. */
inline take_answer() {
    printf("silo %d learns that it is incarnation %d\n", s, ME.granted);
    if :: ME.granted != ME.incarnation || (!HAS_LEASE(s) && RULE(NEW_AFTER_LAPSE) && RULE(LAPSE_BEFORE_ANSWER)) ->
        give_up_incarnation() :: else fi;
    if
    :: ME.has_given_up && ME.granted == ME.incarnation -> ME.stage = UNREGISTERED
    :: else ->
        /* A claim that came too late would hide the tracker's record. */
        if :: ME.has_given_up && RULE(FORGET_RECORD) -> clear(ME.record) :: else fi;
        ME.incarnation = ME.granted; ME.has_given_up = false; ME.stage = REGISTERED;
        ME.claims_at = ME.granted_from; ME.lease_from = ME.granted_from
    fi;
    ME.granted = NOBODY; ME.granted_from = 0
}

#define HAS_ENDED(number) \
    (number == NOBODY || entries[SILO_OF(number)].incarnation != number || entries[SILO_OF(number)].is_dead)

/* The tracker refuses a heartbeat, or answers with another store id, or the watch shows an older record. */
#define MUST_REGISTER (ME.stage == UNREGISTERED || (ME.stage == REGISTERED && \
    (HAS_ENDED(ME.incarnation) || ME.claims_at != store_id || (IS_NEWER(ME.record, SLOT) && RULE(KNOWS_MORE)))))

#define WATCHED HISTORY(ME.claims_at)
#define MOVE sent[ME.record.target_term]
#define MAY_TAKE(term) \
    (ME.phase == COMING && ME.packet == 0 && sent[term].has_packet && (HAS_LEASE(s) || !RULE(PACKETS_NEED_LEASE)))

inline take_packet(its_term) {
    printf("silo %d puts the packet of term %d aside\n", s, its_term);
    ME.packet = its_term; sent[its_term].is_taken = true
}

proctype silo(byte s) {
end: do
    :: d_step { MUST_REGISTER -> ask_to_register() }
    :: d_step { ME.stage == ANSWERED -> take_answer() }

    /* host_renewed in host.c. Only the store that has the silo's claim may renew its lease. */
    :: d_step { ME.claims_at != 0 && ME.lease_from != store_id && !HAS_ENDED(ME.incarnation) &&
                (ME.claims_at == store_id || !RULE(RENEWALS_NEED_CLAIMS)) ->
        printf("silo %d renews its lease\n", s); ME.lease_from = store_id }

    /* host_apply_block in host.c. The silo takes records only from that store. The watch may be late, or skip records. */
    :: atomic { ME.claims_at != 0 && IS_NEWER(NEWEST_OF(ME.claims_at), ME.record) ->
        look = WATCHED.newest;
        do :: look > 0 && IS_NEWER(WATCHED.records[look - 1], ME.record) -> look-- :: break od;
        d_step { copy(fresh, WATCHED.records[look]); look = 0;
            printf("silo %d sees holder %d, term %d, target %d, term %d\n", s,
                   fresh.holder, fresh.term, fresh.target, fresh.target_term);
            follow(fresh) } }

    /* move_step in slot.c. If the actor is not there, the holder has nothing to send. */
    :: d_step { ME.phase == STOPPING && (HAS_LEASE(s) || ME.state == ABSENT) ->
        printf("silo %d saves and sends what it has for term %d\n", s, ME.record.target_term);
        MOVE.state = ME.state; MOVE.has_message = (ME.mailbox != EMPTY);
        MOVE.has_packet = (ME.state != ABSENT || MOVE.has_message);
        ME.mailbox = (ME.mailbox == EMPTY -> EMPTY : TRAVELLED); ME.phase = SENDING }

    /* The target takes only the packet of the move that it sees. */
    :: d_step { MAY_TAKE(ME.record.target_term) -> take_packet(ME.record.target_term) }
    :: d_step { MAY_TAKE(FIRST_MOVE) && !RULE(TERM_IN_PACKETS) -> take_packet(FIRST_MOVE) }

    :: d_step { ME.phase == SENDING && (MOVE.is_taken || !MOVE.has_packet) ->
        printf("silo %d asks for the release\n", s); MOVE.is_released = true; ME.phase = RELEASING }

    /* The target is silent, a call is too slow, a save fails, or an operator cancels the move. After the release it is too
     * late for that. */
    :: d_step { MAY(give_ups) &&
                (ME.phase == STOPPING || ME.phase == SENDING || (ME.phase == RELEASING && !RULE(RELEASE_IS_FINAL))) ->
        printf("silo %d gives the move up\n", s); give_ups--; MOVE.is_given_up = true;
        ME.phase = (ME.phase == STOPPING -> DECLINING : GIVING_UP) }
    od
}

/* ---- the tracker: common/rules/homes/home_plan.c, server/propose, server/replica ---- */

/* The model has no clock. Where the tracker waits for one lease time, the model waits until that lease has lapsed.
 * A lease also counts while the answer that grants it is under way. An old lease is from before the last loss. */
#define IS_LEASED(number) (ghost == number || silos[SILO_OF(number)].granted == number || \
    (silos[SILO_OF(number)].incarnation == number && HAS_LEASE(SILO_OF(number))))
#define HAS_NEW_LEASE(s) (ghost == entries[s].incarnation || \
    (silos[s].granted == entries[s].incarnation && silos[s].granted_from == store_id) || \
    (silos[s].incarnation == entries[s].incarnation && silos[s].lease_from == store_id))
#define HAS_OLD_LEASE(s) (s < SILOS && \
    ((HAS_LEASE(s) && silos[s].lease_from != store_id) || (silos[s].granted && silos[s].granted_from != store_id)))

#define HAS_OLD_LEASES (HAS_OLD_LEASE(0) || HAS_OLD_LEASE(1) || HAS_OLD_LEASE(2) || ghost != NOBODY)

/* A proof counts for the instance that it names, and not for earlier ones with the same silo id. */
#define IS_PROVEN(number) \
    (proven[SILO_OF(number)] == number || (proven[SILO_OF(number)] > number && !RULE(PROOF_NAMES_INSTANCE)))

/* An incarnation is gone when it has ended, and its last lease is over or its process has ended. */
#define IS_GONE(number) (HAS_ENDED(number) && (number == NOBODY || !IS_LEASED(number) || !RULE(LAST_LEASE) || \
    IS_PROVEN(number) || \
    (entries[SILO_OF(number)].incarnation == number && entries[SILO_OF(number)].is_lease_over)))
#define TAKES_SLOTS(s) (!HAS_ENDED(entries[s].incarnation) && !entries[s].is_draining)

/* During the hold, no slot changes hands. */
#define MAY_PLAN (!is_on_hold || !RULE(HOLD))
#define IS_MOVING (SLOT.target != NOBODY)

inline commit(holder_, term_, target_, target_term_) {
    set(fresh, holder_, term_, target_, target_term_);
    HISTORY(store_id).newest++; copy(SLOT, fresh);
    printf("tracker: holder %d, term %d, target %d, term %d\n", SLOT.holder, SLOT.term, SLOT.target, SLOT.target_term)
}
inline give_to(holder_) { last_term++; commit(holder_, last_term, NOBODY, 0) }
inline hand_over() { commit(SLOT.target, SLOT.target_term, NOBODY, 0) }

/* A slot that stays gets a new term, so that the record is newer than that of the move. */
inline stay() {
    if :: RULE(NEW_TERM_TO_STAY) -> give_to(SLOT.holder) :: else -> commit(SLOT.holder, SLOT.term, NOBODY, 0) fi
}

/* After the hold, the tracker may have given away a slot that only this silo knew to be its own. */
#define IS_TOO_LATE \
    (!is_on_hold && (ME.incarnation != entries[s].incarnation || IS_NEWER(ME.claim, SLOT)) && RULE(TOO_LATE))

/* server/propose/register.c and common/rules/incarnation.c */
inline register_silo() {
    if
    :: ME.incarnation > entries[s].incarnation && !ME.has_given_up && !IS_TOO_LATE ->
        set_entry(entries[s], ME.incarnation, false, false, false) /* the store has lost this incarnation */
    :: !HAS_ENDED(ME.incarnation) && !ME.has_given_up && !IS_TOO_LATE -> skip /* it goes on as it is */
    :: ME.incarnation != NOBODY && ME.incarnation < entries[s].incarnation && !entries[s].is_dead ->
        skip /* the silo has missed the answer that gave it this incarnation */
    :: else ->
        /* A new process does not inherit the slot of the old one. */
        last_incarnation[s] = last_incarnation[s] + RULE(INCARNATIONS);
        set_entry(entries[s], last_incarnation[s], false, false, false)
    fi;
    printf("tracker: silo %d is incarnation %d\n", s, entries[s].incarnation);
    proven[s] = ME.proof;
    /* home_claims.c. Claims count during the hold, and the highest term wins. */
    if :: is_on_hold && (IS_NEWER(ME.claim, SLOT) || (ME.claim.term != 0 && !RULE(HIGHEST_TERM_WINS))) ->
        commit(ME.claim.holder, ME.claim.term, ME.claim.target, ME.claim.target_term) :: else fi;
    clear(ME.claim); ME.granted = entries[s].incarnation; ME.granted_from = store_id; ME.stage = ANSWERED
}

/* This is a process of its own, so that registrations cannot starve the plan in a fair search. */
proctype registrar(byte s) {
end: do :: d_step { ME.stage == ASKING && SILO_OF(last_incarnation[s] + 1) == s -> register_silo() } od
}

/* What the tracker decides about silo s. */
proctype tracker_for(byte s) {
end: do
    :: d_step { !HAS_ENDED(entries[s].incarnation) && !HAS_NEW_LEASE(s) ->
        printf("tracker: silo %d expires\n", s); entries[s].is_dead = true; entries[s].is_lease_over = true }
    :: d_step { MAY_PLAN && TAKES_SLOTS(s) && IS_GONE(SLOT.holder) && IS_GONE(SLOT.target) ->
        give_to(entries[s].incarnation) }

    /* A move begins for a drain, or for any other reason: balance, a rollout, an operator. */
    :: d_step { MAY_PLAN && TAKES_SLOTS(s) && !IS_MOVING && !HAS_ENDED(SLOT.holder) && SILO_OF(SLOT.holder) != s &&
                (entries[SILO_OF(SLOT.holder)].is_draining || MAY(moves)) ->
        moves = moves - !entries[SILO_OF(SLOT.holder)].is_draining;
        last_term++; commit(SLOT.holder, SLOT.term, entries[s].incarnation, last_term) }
    od
}

#define KNOWS_HOLDERS (SLOT.holder != NOBODY || remembers_holders)

inline end_hold() {
    printf("tracker: the hold ends\n"); is_on_hold = false; doubtful_term = (IS_MOVING -> SLOT.target_term : SLOT.term)
}

proctype tracker() {
end: do
    /* propose/homes/homes_move.c. Only a living holder ends a move, and it names the move's term. The hold stops it too. */
    :: d_step { IS_MOVING && !HAS_ENDED(SLOT.holder) && !HAS_ENDED(SLOT.target) &&
                (sent[SLOT.target_term].is_released || (sent[FIRST_MOVE].is_released && !RULE(TERM_IN_RELEASE))) &&
                (MAY_PLAN || !RULE(HOLD_STOPS_RELEASES)) -> hand_over() }
    :: d_step { IS_MOVING && !HAS_ENDED(SLOT.holder) && sent[SLOT.target_term].is_given_up &&
                (MAY_PLAN || !RULE(HOLD_STOPS_GIVING_UP)) -> stay() }

    /* end_broken_move in home_plan.c. The store may have lost that the holder gave the move up and went on. So after a
     * loss the target gets a new term, and drops its packet. */
    :: d_step { MAY_PLAN && IS_MOVING && IS_GONE(SLOT.target) && !HAS_ENDED(SLOT.holder) -> stay() }
    :: d_step { MAY_PLAN && IS_MOVING && IS_GONE(SLOT.holder) && !HAS_ENDED(SLOT.target) ->
        if :: SLOT.target_term <= doubtful_term && RULE(DOUBTFUL_TERM) -> give_to(SLOT.target)
           :: else -> hand_over() fi }

    /* The hold lasts one lease time. Then each silo has sent its claim, or has no lease. */
    :: d_step { is_on_hold && !HAS_OLD_LEASES -> is_store_old = true; remembers_holders = false; end_hold() }

    /* server/replica/homes/hold.c. If the tracker knows of no holder, that time counts from when the store began. */
    :: d_step { is_on_hold && !KNOWS_HOLDERS && is_store_old -> end_hold() }

    /* An operator says that the cluster is new. The model trusts this word unless the tracker knows better. */
    :: d_step { MAY(creations) && is_on_hold && (KNOWS_HOLDERS -> !RULE(CREATE_SPARES_HOLDERS) : !HAS_OLD_LEASES) ->
        printf("an operator CREATES the cluster\n"); creations--; end_hold() }
    od
}

/* ---- what happens to silos and to the store ---- */

inline start_new_process() {
    ME.incarnation = NOBODY; ME.has_given_up = false; ME.lease_from = 0; ME.claims_at = 0; clear(ME.record);
    ME.phase = ELSEWHERE; ME.state = ABSENT; ME.mailbox = EMPTY; ME.packet = 0;
    ME.stage = UNREGISTERED; clear(ME.claim); ME.granted = NOBODY; ME.granted_from = 0; ME.proof = NOBODY
}

/* lock_file.c. Only a process that gets the lock may say that the instance in the file has ended. */
inline start_with_lock_file(may_prove) {
    look = (may_prove -> ME.incarnation : NOBODY); start_new_process(); ME.proof = look; look = 0
}

/* The actor handles the waiting message and a call. It writes its storage, and then acknowledges the call. */
inline call() {
    printf("silo %d handles a call\n", s);
    for (i : 0 .. SILOS - 1) { promise(i == s || !RUNS(i), "BROKEN: two silos run the actor\n") }
    promise(!ghost_runs, "BROKEN: two silos run the actor\n");
    promise(ME.state != STALE, "BROKEN: an acknowledged effect is lost\n");
    if :: ME.mailbox != EMPTY -> ME.mailbox = EMPTY; deliver() :: else fi;
    for (i : 0 .. SILOS - 1) { silos[i].state = (silos[i].state == ABSENT -> ABSENT : STALE) }
    for (i : 0 .. TERMS - 1) { sent[i].state = (sent[i].state == ABSENT -> ABSENT : STALE) }
    ME.state = CURRENT
}

proctype events_of(byte s) {
end: do
    :: d_step { !is_calm && !is_excused && RUNS(s) -> call() }
    :: d_step { ME.phase == STOPPING && ME.state == CURRENT ->
        printf("silo %d has retired the actor, or moves it without its state\n", s); ME.state = ABSENT }
    :: d_step { MAY(crashes) -> printf("silo %d CRASHES\n", s); crashes--; start_new_process() }
    :: d_step { MAY(restarts) ->
        printf("silo %d CRASHES, and its successor gets the lock\n", s); restarts--; start_with_lock_file(true) }
    :: d_step { MAY(twins) && ghost == NOBODY && HAS_LEASE(s) ->
        printf("a TWIN of silo %d starts\n", s); twins--; ghost = ME.incarnation; ghost_runs = RUNS(s);
        start_with_lock_file(!RULE(PROOF_NEEDS_LOCK)) }
    :: d_step { ghost != NOBODY && SILO_OF(ghost) == s ->
        printf("the lease of incarnation %d lapses\n", ghost); ghost = NOBODY; ghost_runs = false }
    :: d_step { MAY(pauses) && HAS_LEASE(s) ->
        printf("silo %d PAUSES past its lease\n", s); pauses--; ME.lease_from = 0 }

    /* The answer to a registration is lost, or the watch of a replica that lags behind shows an older record. */
    :: d_step { MAY(repeats) && (ME.stage == ANSWERED || ME.stage == REGISTERED) ->
        printf("silo %d REPEATS its registration\n", s); repeats--; ask_to_register() }

    :: d_step { MAY(unregistrations) && !HAS_ENDED(entries[s].incarnation) ->
        printf("an operator UNREGISTERS silo %d\n", s); unregistrations--; entries[s].is_dead = true }

    /* doubt_recent_leases in expiry.c. Redis lost a renewal in a fail-over, so the silo expires too early. Just after a
     * new connection to Redis, the tracker therefore does not take the lease to be over. */
    :: d_step { MAY(lost_renewals) && !HAS_ENDED(entries[s].incarnation) ->
        printf("the store LOSES A RENEWAL, and silo %d expires\n", s); lost_renewals--;
        entries[s].is_dead = true; entries[s].is_lease_over = !RULE(DOUBT_RECENT_LEASES) }

    /* A draining silo may leave at any moment. It ends the actor, and says so when it unregisters. */
    :: d_step { MAY(drains) && TAKES_SLOTS(s) ->
        printf("silo %d DRAINS\n", s); drains--; entries[s].is_draining = true }
    :: d_step { !is_calm && entries[s].is_draining && IS_ME(entries[s].incarnation) ->
        printf("silo %d leaves\n", s); drop_actor(); start_new_process();
        entries[s].is_dead = true; entries[s].is_lease_over = true }
    od
}

/* The entries of the copy are empty if no copy was made. */
inline take_entries_of_copy() {
    for (i : 0 .. SILOS - 1) { copy_entry(entries[i], copy_entries[i]); set_entry(copy_entries[i], NOBODY, 0, 0, 0) }
    has_copy = false; copy_newest = 0
}
inline begin_history() { store_id++; is_on_hold = true; doubtful_term = 0; take_entries_of_copy() }

proctype events_of_store() {
end: do
    :: d_step { MAY(older_copies + unnoticed_copies) && !has_copy ->
        printf("the store is copied\n"); has_copy = true; copy_newest = HISTORY(store_id).newest;
        for (i : 0 .. SILOS - 1) { copy_entry(copy_entries[i], entries[i]) } }
    :: d_step { MAY(empty_stores) && !has_copy ->
        printf("the store is EMPTIED\n"); empty_stores--; is_store_old = !RULE(AGE_RESTARTS); begin_history() }
    :: d_step { MAY(deletions) && !has_copy -> printf("the cluster is DELETED\n"); deletions--;
        remembers_holders = KNOWS_HOLDERS && RULE(DELETION_IS_REMEMBERED); begin_history() }
    :: d_step { MAY(older_copies) && has_copy -> printf("the store GOES BACK to the copy\n"); older_copies--;
        is_store_old = false; copy(NEWEST_OF(store_id + 1), HISTORY(store_id).records[copy_newest]); begin_history() }

    /* The store keeps its id, so no hold begins. */
    :: d_step { MAY(unnoticed_copies) && has_copy -> printf("the store GOES BACK UNNOTICED\n"); unnoticed_copies--;
        for (i : copy_newest + 1 .. RECORDS - 1) { clear(HISTORY(store_id).records[i]) }
        HISTORY(store_id).newest = copy_newest; is_excused = true; take_entries_of_copy() }
    od
}

/* Silo 0 holds the slot. The world may become calm at any moment. After that, the steps must stop, and the
 * holder must serve the actor. spin reports endless steps as a cycle through the label `accept`. `timeout` is true when
 * no other step is possible. With -DNEVER_CALM, spin checks only the promises that hold at all times. */
init {
    d_step {
        WORLD;
        for (i : 0 .. SILOS - 1) {
            last_incarnation[i] = 10 * (i + 1); entries[i].incarnation = last_incarnation[i];
            silos[i].incarnation = last_incarnation[i]; silos[i].stage = REGISTERED;
            silos[i].lease_from = store_id; silos[i].claims_at = store_id; set(silos[i].record, 10, 1, NOBODY, 0)
        }
        set(SLOT, 10, 1, NOBODY, 0); silos[0].phase = HELD; silos[0].state = CURRENT; silos[0].mailbox = WAITING
    }
    atomic {
        run tracker(); run events_of_store();
        for (look : 0 .. SILOS - 1) { run silo(look); run registrar(look); run tracker_for(look); run events_of(look) }
        look = 0
    }
#ifndef NEVER_CALM
    d_step { printf("the world becomes calm\n"); is_calm = true }
accept:
    timeout -> d_step {
        promise(SLOT.holder != NOBODY && RUNS(SILO_OF(SLOT.holder)), "BROKEN: the actor is not served\n");
        for (i : 0 .. SILOS - 1) {
            promise(i == SILO_OF(SLOT.holder) || !RUNS(i), "BROKEN: two silos run the actor\n");
            promise(silos[i].stage == REGISTERED, "BROKEN: a silo registers again and again\n")
        }
    }
#endif
}
