/* What the local tracker makes of registrations. */
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "qvt/qvt.h"
#include "client/lib/local/call.h"
#include "client/lib/core/link.h"
#include "client/lib/codec/silo_messages.h"
#include "tests/support/suite.h"

/* The incarnation that the silo gets when it says that it held this one; 0: none. */
static uint64_t register_at(struct local_cluster *cluster, const char *silo_id, const char *address, uint64_t held)
{
    const uint8_t instance[INSTANCE_ID_BYTES] = {(uint8_t)silo_id[0]};
    const struct silo_grant claimed = {.incarnation = held, .store_id = "00000000000000000000000000000000"};
    struct silo_grant granted = {.incarnation = 0};
    struct buf request = BUF_INIT, answer = BUF_INIT;
    struct silo_copy *copy;
    qvt_error error;
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    silo.silo_id = silo_id;
    silo.address = address;
    silo.port = 9000;
    EXPECT_EQUAL_FATAL(silo_copy_new(&copy, &silo), QVT_OK);
    EXPECT_EQUAL_FATAL(silo_encode_register(&request, &(struct silo_name){.cluster = ""}, copy, instance, &claimed),
                       QVT_OK);
    EXPECT_EQUAL(local_call(cluster, METHOD(REGISTER_SILO), buf_slice(&request), &answer, &error), QVT_OK);
    EXPECT_EQUAL(silo_decode_register(buf_slice(&answer), &granted, &error), QVT_OK);
    silo_copy_free(copy);
    buf_deinit(&request);
    buf_deinit(&answer);
    return granted.incarnation;
}

static uint64_t register_silo(struct local_cluster *cluster, const char *silo_id, uint64_t held)
{
    return register_at(cluster, silo_id, silo_id, held);
}

static void heartbeat(struct local_cluster *cluster, const char *silo_id)
{
    const struct silo_name name = {.cluster = "", .silo_id = silo_id};
    struct buf request = BUF_INIT, answer = BUF_INIT;
    qvt_error error;
    EXPECT_EQUAL_FATAL(silo_encode_heartbeat(&request, &name, &(struct silo_heartbeat){.health = NULL}), QVT_OK);
    EXPECT_EQUAL(local_call(cluster, METHOD(HEARTBEAT_STREAM), buf_slice(&request), &answer, &error), QVT_OK);
    buf_deinit(&request);
    buf_deinit(&answer);
}

static void a_newcomer_displaces_the_silo_at_its_address_until_its_next_heartbeat(void)
{
    struct local_cluster *cluster;
    EXPECT_EQUAL_FATAL(local_cluster_open(&cluster, "address"), QVT_OK);

    (void)register_at(cluster, "old", "[::1]", 0);
    (void)register_at(cluster, "new", "0::1", 0);
    const qvt_silo_info *old = &local_cluster_find(cluster, "old")->silo->info;
    EXPECT_EQUAL(old->scheduling, QVT_SCHEDULING_DRAINING);
    CU_ASSERT(old->suspect);
    EXPECT_TEXT(old->displaced_by, "new");
    EXPECT_TEXT(old->address, "::1");
    EXPECT_EQUAL(old->mod_revision, 2);

    heartbeat(cluster, "new");
    EXPECT_EQUAL(local_cluster_find(cluster, "old")->silo->info.scheduling, QVT_SCHEDULING_DRAINING);

    heartbeat(cluster, "old");
    old = &local_cluster_find(cluster, "old")->silo->info;
    EXPECT_EQUAL(old->scheduling, QVT_SCHEDULING_SCHEDULABLE);
    CU_ASSERT_FALSE(old->suspect);
    EXPECT_TEXT(old->displaced_by, "");
    EXPECT_EQUAL(local_cluster_find(cluster, "new")->silo->info.scheduling, QVT_SCHEDULING_SCHEDULABLE);
    local_cluster_close(cluster);
}

static void the_incarnation_of_another_silo_is_never_shared(void)
{
    struct local_cluster *cluster;
    EXPECT_EQUAL_FATAL(local_cluster_open(&cluster, "register"), QVT_OK);
    EXPECT_EQUAL(register_silo(cluster, "a", 77), 77);
    EXPECT_COMPARE(register_silo(cluster, "b", 77), >, 77);
    EXPECT_EQUAL(register_silo(cluster, "c", 78), 78);
    local_cluster_close(cluster);
}

/* ---- services ---- */

static void set_variable(const char *name, const char *value)
{
    EXPECT_EQUAL_FATAL(value != NULL ? setenv(name, value, 1) : unsetenv(name), 0);
}

static void environment_variables_name_the_service_and_extend_the_build(void)
{
    static const struct {
        const char *service, *build_id, *service_variable, *build_variable, *recorded_service, *recorded_build;
    } rows[] = {
        {"orders", "f00d", NULL, NULL, "orders", "f00d"},
        {"orders", "f00d", "billing", "7c9", "orders", "f00d+7c9"},
        {NULL, NULL, "billing", "7c9", "billing", "7c9"},
        {"", "f00d", " billing\n", " ", "billing", "f00d"},
        {NULL, "f00d", "", "7c9", "", "f00d"},
    };

    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.cluster = "variables";

    FOR_EACH_ROW(i, rows) {
        struct local_cluster *cluster;
        qvt_silo *silo;
        qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
        qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
        who.silo_id = who.address = "a", who.port = 1, who.service = rows[i].service, who.build_id = rows[i].build_id;
        life.silo = &who, life.client = &options, life.ignores_signals = true;

        set_variable("QVT_SERVICE", rows[i].service_variable);
        set_variable("QVT_BUILD", rows[i].build_variable);
        EXPECT_EQUAL_FATAL(qvt_silo_start(&silo, &life, NULL), QVT_OK);

        EXPECT_EQUAL_FATAL(local_cluster_open(&cluster, options.cluster), QVT_OK);
        local_lock();
        const qvt_silo_info *info = &local_cluster_find(cluster, "a")->silo->info;
        EXPECT_TEXT(info->service, rows[i].recorded_service);
        EXPECT_TEXT(info->build_id, rows[i].recorded_build);
        local_unlock();
        local_cluster_close(cluster);

        qvt_silo_free(silo);
    }

    set_variable("QVT_SERVICE", NULL);
    set_variable("QVT_BUILD", NULL);
}

static void only_a_silo_with_a_service_may_leave_out_a_version(void)
{
    const qvt_actor_version order = {.actor_type = "Order"}, cart = {.actor_type = "Cart", .version = ""};
    char version[QVT_VERSION_MAX + 1];
    qvt_client *client;
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = who.address = "a", who.port = 1, who.versions = &order, who.version_count = 1;
    EXPECT_EQUAL_FATAL(qvt_client_new(&client, NULL, NULL), QVT_OK);

    EXPECT_EQUAL(qvt_client_register(client, &who, NULL), QVT_INVALID_ARGUMENT);
    who.service = "two\nlines";
    EXPECT_EQUAL(qvt_client_register(client, &who, NULL), QVT_INVALID_ARGUMENT);

    who.service = "orders";
    EXPECT_EQUAL(qvt_client_register(client, &who, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_client_local_version(version, sizeof version, client, "Order"), QVT_OK);
    EXPECT_TEXT(version, "0");

    EXPECT_EQUAL(qvt_client_set_versions(client, &cart, 1, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_client_local_version(version, sizeof version, client, "Cart"), QVT_OK);
    EXPECT_TEXT(version, "0");
    qvt_client_free(client);
}

static void count_odd_names(void *data, qvt_log_level level, const char *line)
{
    unsigned *count = data;
    if (level == QVT_LOG_WARN && strstr(line, "odd service name") != NULL) {
        ++*count;
    }
}

static unsigned warnings_for_service(const char *service)
{
    unsigned count = 0;
    qvt_client *client;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.on_log = count_odd_names;
    options.data = &count;
    EXPECT_EQUAL_FATAL(qvt_client_new(&client, &options, NULL), QVT_OK);

    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = "a";
    who.address = "a";
    who.port = 1;
    who.service = service;
    EXPECT_EQUAL(qvt_client_register(client, &who, NULL), QVT_OK);

    qvt_client_free(client);
    return count;
}

static void blanks_around_a_service_get_a_warning(void)
{
    EXPECT_EQUAL(warnings_for_service("my shop"), 0);
    EXPECT_EQUAL(warnings_for_service(" shop"), 1);
}

SUITE_MAIN("client/local_register", SUITE_CASE(environment_variables_name_the_service_and_extend_the_build),
           SUITE_CASE(blanks_around_a_service_get_a_warning),
           SUITE_CASE(only_a_silo_with_a_service_may_leave_out_a_version),
           SUITE_CASE(the_incarnation_of_another_silo_is_never_shared),
           SUITE_CASE(a_newcomer_displaces_the_silo_at_its_address_until_its_next_heartbeat))
