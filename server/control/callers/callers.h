/* What this tracker knows of the callers of a cluster now. It keeps the needs up to date, and says when evidence is
 * missing. */
#ifndef QVT_SERVER_CONTROL_CALLERS_CALLERS_H
#define QVT_SERVER_CONTROL_CALLERS_CALLERS_H

#include "server/control/callers/needs.h"
#include "server/control/context.h"

/* After a restart or a loss of data, quiet callers have so long to say what they ask. */
#define CALLERS_RETURN_US INT64_C(30000000)

/* Times are those of the store's wall clock. */
struct callers {
    struct control_context context;
    struct demand *demand;
    int64_t started_us; /* when this tracker started; 0: the tracker has seen a silo that started earlier */
    int64_t gap_us;     /* when the tracker last found out that it may have missed callers; 0: never */
    struct needs needs;
    bool has_changed;    /* the mirror has changed since the needs were begun */
    uint64_t generation; /* the demand's generation when the needs were begun */
};

/* Everything is borrowed. */
void callers_init(struct callers *callers, struct control_context context, struct demand *demand, int64_t started_us);
void callers_deinit(struct callers *callers);

/* Call this after the change was applied to the mirror. change NULL: the mirror was reloaded. */
void callers_on_change(struct callers *callers, const struct change *change);

/* Call this regularly. It limits the memory of the mirror's label counts. */
void callers_turn(struct callers *callers);

/* Call this when the store has lost its data. */
void callers_on_loss(struct callers *callers);

/* Says why the tracker may not know all callers now. NULL: it knows them. Static. */
const char *callers_doubt(struct callers *callers);

/* The needs of this moment. They are valid until the mirror or the demand changes. */
struct needs *callers_needs(struct callers *callers);

#endif
