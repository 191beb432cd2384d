#include "qvtctl/local/served.h"

#include <CUnit/CUnit.h>

#include "client/lib/core/client.h"
#include "tests/support/suite.h"

static const qvt_actor_version TYPES[] = {{.actor_type = "orders"}, {.actor_type = "carts"}};
static const qvt_silo_options SILO = {.versions = TYPES, .version_count = 2};

/* One worker of a silo. The client has registered nothing, so no heartbeat takes its counts away. */
struct scene {
    qvt_client *client;
    struct served served;
    struct served_requests requests;
};

static void open_scene(struct scene *scene)
{
    static const char *const endpoints[] = {"local"};
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.endpoints = endpoints;
    options.endpoint_count = 1;

    *scene = (struct scene){.served.silo = &SILO};
    EXPECT_EQUAL_FATAL(qvt_client_new(&scene->client, &options, NULL), QVT_OK);
    served_init(&scene->served);
    served_count_with(&scene->served, scene->client);
}

static void close_scene(struct scene *scene)
{
    served_end_all(&scene->served, &scene->requests);
    served_deinit(&scene->served);
    qvt_client_free(scene->client);
}

static bool begin(struct scene *scene, uint64_t id, const char *user_agent)
{
    const struct line_begin line = {.id = id,
                                    .actor = qvt_slice_text(""),
                                    .method = qvt_slice_text("GET"),
                                    .path = qvt_slice_text("/"),
                                    .user_agent = qvt_slice_text(user_agent)};
    return served_begin(&scene->served, &scene->requests, &line);
}

static void end(struct scene *scene, uint64_t id, enum line_result result, uint32_t code)
{
    served_end(&scene->served, &scene->requests, &(struct line_end){id, result, code, 1000});
}

static void pass_seconds(struct scene *scene, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        served_pass_second(&scene->served);
    }
}

/* Expects these new calls for each type of the silo. */
static void expect_counts(struct scene *scene, uint64_t ok, uint64_t failed)
{
    for (size_t i = 0; i < SILO.version_count; i++) {
        struct call_sums sums = {0};
        call_type_take(call_counts_type(&scene->client->facts.counts, TYPES[i].actor_type), &sums);
        EXPECT_EQUAL(sums.ok, ok);
        EXPECT_EQUAL(sums.failed + sums.overdue, failed);
    }
}

static void result_decides_how_a_request_counts(void)
{
    static const struct {
        enum line_result result;
        uint32_t code;
        uint64_t ok, failed;
    } rows[] = {{RESULT_HTTP, 200, 1, 0}, {RESULT_HTTP, 404, 1, 0}, {RESULT_HTTP, 421, 0, 0},
                {RESULT_HTTP, 500, 0, 1}, {RESULT_GRPC, 0, 1, 0},   {RESULT_GRPC, 5, 1, 0},
                {RESULT_GRPC, 13, 0, 1},  {RESULT_FAILED, 0, 0, 1}, {RESULT_LEFT, 0, 0, 0}};
    struct scene scene;
    open_scene(&scene);

    FOR_EACH_ROW(i, rows) {
        CU_ASSERT(begin(&scene, 1, "curl"));
        end(&scene, 1, rows[i].result, rows[i].code);
        end(&scene, 1, RESULT_FAILED, 0);
        expect_counts(&scene, rows[i].ok, rows[i].failed);
    }
    close_scene(&scene);
}

static void probes_do_not_count(void)
{
    static const char *const agents[] = {"qvtctl", "qvt-trial bot", "kube-probe/1.34", "Prometheus/3.5.0"};
    struct scene scene;
    open_scene(&scene);

    FOR_EACH_ROW(i, agents) {
        CU_ASSERT(begin(&scene, 1, agents[i]));
        end(&scene, 1, RESULT_HTTP, 200);
        expect_counts(&scene, 0, 0);
    }
    close_scene(&scene);
}

static void request_fails_once_if_its_answer_does_not_begin(void)
{
    struct scene scene;
    open_scene(&scene);
    CU_ASSERT(begin(&scene, 1, "") && begin(&scene, 2, ""));
    end(&scene, 2, RESULT_OPEN, 0);

    pass_seconds(&scene, SERVED_HANG_S);
    expect_counts(&scene, 0, 0);
    pass_seconds(&scene, 1);
    expect_counts(&scene, 0, 1);
    CU_ASSERT_FALSE(served_has_unanswered(&scene.served));

    end(&scene, 1, RESULT_HTTP, 200);
    expect_counts(&scene, 0, 0);
    end(&scene, 2, RESULT_HTTP, 200);
    expect_counts(&scene, 1, 0);
    close_scene(&scene);
}

static void requests_of_a_dead_worker_fail_up_to_the_limit(void)
{
    struct scene scene;
    open_scene(&scene);
    for (uint64_t id = 0; id < SERVED_OPEN_MAX + 10; id++) {
        (void)begin(&scene, id, "");
    }
    CU_ASSERT_FALSE(begin(&scene, 0, ""));

    served_end_all(&scene.served, &scene.requests);
    expect_counts(&scene, 0, SERVED_OPEN_MAX);

    CU_ASSERT(begin(&scene, 0, ""));
    end(&scene, 0, RESULT_HTTP, 200);
    expect_counts(&scene, 1, 0);
    close_scene(&scene);
}

SUITE_MAIN("cli/local_served", SUITE_CASE(result_decides_how_a_request_counts), SUITE_CASE(probes_do_not_count),
           SUITE_CASE(request_fails_once_if_its_answer_does_not_begin),
           SUITE_CASE(requests_of_a_dead_worker_fail_up_to_the_limit))
