/* The metrics of the last rollout and of the current version of each actor type, and of the builds of each service. */
#include "rules/guard/finding.h"
#include "server/gateway/metrics/metrics.h"
#include "server/api/metrics.h"

/* The labels that name one side of the rollout of a type. */
#define SIDE_LABELS(type, side)                                                                                        \
    {"cluster", (type)->cluster}, {"service", (type)->service}, {"build", (type)->sides[side].build},                  \
        {"actor_type", (type)->actor_type},                                                                            \
    {                                                                                                                  \
        "version", (type)->sides[side].version                                                                         \
    }
#define ROLLOUT_LABELS(type) SIDE_LABELS(type, SIDE_TARGET)

static void write_state(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    static const char *const STATES[ROLLOUT_STATE_ARRAY_SIZE] = {
        [ROLLOUT_STATE_RUNNING] = "RUNNING",         [ROLLOUT_STATE_PAUSED] = "PAUSED",
        [ROLLOUT_STATE_FROZEN] = "FROZEN",           [ROLLOUT_STATE_COMPLETED] = "COMPLETED",
        [ROLLOUT_STATE_ROLLED_BACK] = "ROLLED_BACK", [ROLLOUT_STATE_REPLACED] = "REPLACED"};
    const bool is_known = (unsigned)type->state < ROLLOUT_STATE_ARRAY_SIZE && STATES[type->state] != NULL;
    const char *state = is_known ? STATES[type->state] : "UNKNOWN";
    prometheus_uint(prometheus, PROMETHEUS_LABELS(ROLLOUT_LABELS(type), {"state", state}), 1);
}

static void write_change_time(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    prometheus_time_us(prometheus, PROMETHEUS_LABELS(ROLLOUT_LABELS(type)), (uint64_t)type->changed_us);
}

static void write_share(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    prometheus_ratio(prometheus, PROMETHEUS_LABELS(ROLLOUT_LABELS(type)), type->basis_points);
}

static void write_is_stalled(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    prometheus_uint(prometheus, PROMETHEUS_LABELS(ROLLOUT_LABELS(type)), type->is_stalled ? 1 : 0);
}

static void write_approval(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    prometheus_uint(prometheus, PROMETHEUS_LABELS(ROLLOUT_LABELS(type)), type->waits_for_approval ? 1 : 0);
}

static void write_is_suspected(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    prometheus_uint(prometheus, PROMETHEUS_LABELS(ROLLOUT_LABELS(type)), type->is_suspected ? 1 : 0);
}

static void write_findings(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    for (unsigned verdict = 0; verdict < VERDICT_ARRAY_SIZE; verdict++) {
        const struct finding_kind *kind = finding_kind_of((int)verdict);
        if (kind->basis != FINDING_NONE) {
            prometheus_uint(prometheus, PROMETHEUS_LABELS(ROLLOUT_LABELS(type), {"kind", kind->name}),
                            type->findings >> verdict & 1u);
        }
    }
}

static void write_sentence(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    if (type->finding[0] != '\0') {
        const char *question = type->is_question ? "true" : NULL;
        prometheus_uint(prometheus,
                        PROMETHEUS_LABELS(ROLLOUT_LABELS(type), {"finding", type->finding}, {"question", question}), 1);
    }
}

static void write_sides(struct prometheus *prometheus, const struct rollout_type_metrics *type, uint64_t target,
                        uint64_t current)
{
    prometheus_uint(prometheus, PROMETHEUS_LABELS(ROLLOUT_LABELS(type), {"side", "target"}), target);
    prometheus_uint(prometheus, PROMETHEUS_LABELS(SIDE_LABELS(type, SIDE_CURRENT), {"side", "current"}), current);
}

static void write_calls(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    write_sides(prometheus, type, type->sides[SIDE_TARGET].calls, type->sides[SIDE_CURRENT].calls);
}

static void write_failed_calls(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    write_sides(prometheus, type, type->sides[SIDE_TARGET].failed, type->sides[SIDE_CURRENT].failed);
}

static void write_crashes(struct prometheus *prometheus, const void *row)
{
    const struct rollout_type_metrics *type = row;
    write_sides(prometheus, type, type->sides[SIDE_TARGET].crashes, type->sides[SIDE_CURRENT].crashes);
}

static const struct metrics_family FAMILIES[] = {
    {"qvt_rollout_state", PROMETHEUS_GAUGE, "1; the state of the actor type's last rollout is in the label.",
     write_state},
    {"qvt_rollout_changed_seconds", PROMETHEUS_GAUGE,
     "When the rollout last changed its state or its step, since the epoch.", write_change_time},
    {"qvt_rollout_share_ratio", PROMETHEUS_GAUGE, "The share of the actors that belong to the target.", write_share},
    {"qvt_rollout_stalled", PROMETHEUS_GAUGE,
     "1 if the rollout has waited for silos or evidence for longer than --stalled-after.", write_is_stalled},
    {"qvt_rollout_waits_for_approval", PROMETHEUS_GAUGE, "1 if the step lacks nothing but its approval.",
     write_approval},
    {"qvt_rollout_suspected", PROMETHEUS_GAUGE,
     "1 while calls speak against the target, and the step waits for fresh calls.", write_is_suspected},
    {"qvt_rollout_findings", PROMETHEUS_GAUGE, "1 for each kind of finding that has stopped the rollout in this step.",
     write_findings},
    {"qvt_rollout_finding_info", PROMETHEUS_GAUGE, "1; the label says why the rollout is frozen or was rolled back.",
     write_sentence},
    {"qvt_rollout_calls", PROMETHEUS_GAUGE, "Calls that silos reported in all steps of the rollout.", write_calls},
    {"qvt_rollout_failed_calls", PROMETHEUS_GAUGE, "How many of those calls failed.", write_failed_calls},
    {"qvt_rollout_crashes", PROMETHEUS_GAUGE, "Crashes of silos while the rollout was open.", write_crashes},
};

static void copy_rollouts(struct metrics_page *page, const struct rollout_metrics *metrics)
{
    struct rollout_type_metrics *rows = metrics_page_alloc(page, metrics->type_count * sizeof *rows);
    for (size_t i = 0; rows != NULL && i < metrics->type_count; i++) {
        struct rollout_type_metrics *row = &rows[i];
        *row = metrics->types[i];
        row->cluster = metrics_page_copy(page, row->cluster);
        row->service = metrics_page_copy(page, row->service);
        row->actor_type = metrics_page_copy(page, row->actor_type);
        for (struct rollout_side_metrics *side = row->sides; side < row->sides + SIDE_COUNT; side++) {
            side->build = metrics_page_copy(page, side->build);
            side->version = metrics_page_copy(page, side->version);
        }
    }

    page->rollouts = (struct metrics_table){.families = FAMILIES,
                                            .family_count = sizeof FAMILIES / sizeof FAMILIES[0],
                                            .rows = rows,
                                            .row_count = metrics->type_count,
                                            .row_size = sizeof *rows};
}

#define CURRENT_LABELS(current)                                                                                        \
    PROMETHEUS_LABELS({"cluster", (current).cluster}, {"actor_type", (current).actor_type},                            \
                      {"version", (current).version})

static void write_currents(struct prometheus *prometheus, const struct current_version_metrics *currents, size_t count)
{
    prometheus_family(prometheus, "qvt_current_version_silos_missing", PROMETHEUS_GAUGE,
                      "Silos that the current version lacks, if it has less than three quarters of those it needs.");
    for (size_t i = 0; i < count; i++) {
        prometheus_uint(prometheus, CURRENT_LABELS(currents[i]), currents[i].silos_missing);
    }

    prometheus_family(prometheus, "qvt_current_version_overflow_ratio", PROMETHEUS_GAUGE,
                      "The share of the actors that overflow to a later version.");
    for (size_t i = 0; i < count; i++) {
        prometheus_ratio(prometheus, CURRENT_LABELS(currents[i]), currents[i].overflow_basis_points);
    }
}

#define BUILD_LABELS(build)                                                                                            \
    {"cluster", (build).cluster}, {"service", (build).service}, {"build", (build).name},                               \
    {                                                                                                                  \
        "key", (build).key                                                                                             \
    }

static void write_builds(struct prometheus *prometheus, const struct build_metrics *builds, size_t count)
{
    prometheus_family(prometheus, "qvt_service_build_standing", PROMETHEUS_GAUGE,
                      "1; the standing of the build is in the label.");
    for (size_t i = 0; i < count; i++) {
        prometheus_uint(prometheus, PROMETHEUS_LABELS(BUILD_LABELS(builds[i]), {"standing", builds[i].standing}), 1);
    }

    prometheus_family(prometheus, "qvt_service_build_silos", PROMETHEUS_GAUGE, "The eligible silos of the build.");
    for (size_t i = 0; i < count; i++) {
        prometheus_uint(prometheus, PROMETHEUS_LABELS(BUILD_LABELS(builds[i])), builds[i].silos);
    }

    prometheus_family(prometheus, "qvt_service_build_share_ratio", PROMETHEUS_GAUGE,
                      "The share of the service's actors that the build has.");
    for (size_t i = 0; i < count; i++) {
        prometheus_ratio(prometheus, PROMETHEUS_LABELS(BUILD_LABELS(builds[i])), builds[i].basis_points);
    }
}

static void write_unproven(struct prometheus *prometheus, const struct unproven_metrics *all, size_t count)
{
    prometheus_family(prometheus, "qvt_unproven_share_ratio", PROMETHEUS_GAUGE,
                      "The share of the actors that stay on untried or rejected builds, beyond the share of a step.");
    for (size_t i = 0; i < count; i++) {
        prometheus_ratio(prometheus, PROMETHEUS_LABELS({"cluster", all[i].cluster}, {all[i].label, all[i].name}),
                         all[i].basis_points);
    }
}

void metrics_rollouts_read(struct metrics_page *page, const struct api *api)
{
    struct prometheus *prometheus = &page->prometheus;
    struct rollout_metrics metrics;
    if (rollout_metrics_read(&metrics, api) == QVT_OK) {
        copy_rollouts(page, &metrics);
        write_currents(prometheus, metrics.currents, metrics.current_count);
        write_builds(prometheus, metrics.builds, metrics.build_count);
        write_unproven(prometheus, metrics.unproven, metrics.unproven_count);
    } else {
        prometheus->status = QVT_NO_MEMORY;
    }
    rollout_metrics_deinit(&metrics);
}
