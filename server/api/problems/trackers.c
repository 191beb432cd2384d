/* Finds the other trackers that have fallen silent. They share one problem, because a crash loop may leave hundreds. */
#include <inttypes.h>

#include "base/utf8.h"
#include "server/api/problems/problems.h"

/* The other trackers cannot write their entries then either. */
static bool is_store_failing(const struct problems *problems)
{
    const uint32_t *critical = problems->counts[SEVERITY_CRITICAL];
    return critical[PROBLEM_KIND_STORE_SILENT] > 0 || critical[PROBLEM_KIND_STORE_REFUSES_WRITES] > 0;
}

void problems_of_trackers(struct problems *problems)
{
    const struct silent_trackers silent =
        trackers_find_silent(controller_trackers(problems->cluster->controller), problems->wall_us);
    if (silent.count == 0 || is_store_failing(problems)) {
        return;
    }

    char others[64] = "";
    if (silent.count > 1) {
        (void)utf8_format(others, sizeof others, ", and %zu more for longer", silent.count - 1);
    }

    const struct problem problem = {.kind = PROBLEM_KIND_TRACKER_SILENT,
                                    .severity = SEVERITY_WARNING,
                                    .subject = qvt_slice_text(problems->cluster->name)};
    problems_add(problems, &problem,
                 "the tracker on %s (%s) has been silent for %" PRId64 " s%s. It has crashed, hangs or cannot reach "
                 "Redis: read its log, and repair it or start it again. If its successor has another host or address, "
                 "this problem ends 10 minutes after the silence began",
                 silent.last->identity.host, silent.last->identity.address,
                 (problems->wall_us - silent.last->seen_us) / 1000000, others);
}
