/* What this tracker measures of one open rollout: the time of its step, and the verdict on the calls of each type. */
#ifndef QVT_SERVER_UPGRADE_MEASURE_H
#define QVT_SERVER_UPGRADE_MEASURE_H

#include "server/mirror/rollout_view.h"
#include "server/upgrade/calls.h"

/* measure_view must be called at least this often. Much longer gaps count as an outage of the tracker. */
#define MEASURE_EVERY_US INT64_C(1000000)

struct measure;

/* Begins to count the calls of the rollout in this record. was_open: this tracker has not seen the rollout begin, so it first waits
 * for the reports of the target's silos. calls is borrowed. NO_MEMORY. */
QVT_MUST_CHECK qvt_status measure_new(struct measure **out, struct calls *calls, struct image *image, bool was_open);
void measure_free(struct measure *measure);

/* The newest record of the rollout. Borrowed. */
struct image *measure_image(const struct measure *measure);

/* Whether the record is of the measured rollout. Its number alone does not tell, because a store may lose a rollout. */
bool measure_is_of(const struct measure *measure, const rollout_message *rollout);

/* The record of the rollout has changed. */
void measure_follow(struct measure *measure, struct image *image);

/* As the evidence of a rollout_witness. */
const struct rollout_evidence *measure_evidence(struct measure *measure, const rollout_message *rollout);

/* Makes the view of the rollout, as rollout_view_init does. The plan in it decides whether the step's time runs from now on. */
QVT_MUST_CHECK qvt_status measure_view(struct measure *measure, struct rollout_view *view);

/* By the last view: for how long the rollout has waited for silos or for evidence. */
int64_t measure_waited_us(const struct measure *measure);

#endif
