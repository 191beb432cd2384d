/* Finds silos that serve no call while their peers work, and builds that no caller reaches. Peers are the silos with
 * the same build and versions. The status shows the results, and they change no pick. A target that no caller reaches
 * also keeps its rollout waiting (complaints.h). */
#ifndef QVT_SERVER_CONTROL_GUARD_FAILING_SILOS_H
#define QVT_SERVER_CONTROL_GUARD_FAILING_SILOS_H

#include "server/mirror/rollouts/service.h"
#include "server/control/guard/silo_calls.h"

/* A silo or a build is named only if it has reported no good call for so long. So a poisoned actor or a caller with a
 * bad network does not speak against a silo that serves others. Test: silo_is_named_after_30_s_until_a_good_call. */
#define FAILING_UNSERVED_US INT64_C(30000000)

/* The silos are judged every 2 s, so that the status only looks the results up. Times: store_monotonic_us. */
struct failing_silos {
    struct silo_calls *calls;
    struct table found; /* struct failing_silo */
    bool has_lasting_silence;
    int64_t next_us;
};

struct failing_silo {
    uint64_t incarnation;
    int64_t unserved_us;
    struct silo_streak streak;
    bool is_certain; /* false: only a few reports of one caller speak against the silo */
};

/* The calls are borrowed. */
void failing_silos_init(struct failing_silos *failing, struct silo_calls *calls);
void failing_silos_deinit(struct failing_silos *failing);

/* Sweeps the calls and judges the silos if that is due. Without memory, it may miss a failing silo. */
void failing_silos_turn(struct failing_silos *failing, int64_t now_us);
int64_t failing_silos_deadline_us(const struct failing_silos *failing);

/* False for a silo that starts, stops or misses its heartbeats, because it may well be silent. NULL is fine. */
bool silo_should_answer(const struct silo_view *silo);

/* As silo_calls_count_report. After a good call, the silo at once no longer counts as failing. */
void failing_silos_count_report(struct failing_silos *failing, const struct silo_view *silo,
                                const struct silo_report *report, int64_t now_us);

/* The result is borrowed until the next turn or report. NULL: the silo does not fail. */
const struct failing_silo *failing_silos_find(const struct failing_silos *failing, const struct silo_view *silo);

struct unreached_build {
    /* At least this many callers get no answer from any silo of the build. 0: callers reach the build. */
    uint64_t callers;
    const struct silo_view *silo; /* one of the build's silos */
};

/* Judges only the reports of callers. Some silos of the build may still have good calls. */
struct unreached_build failing_silos_find_unreached(const struct failing_silos *failing,
                                                    const struct mirror_service *service, uint64_t build_key);

#endif
