#include <stdio.h>

#include <CUnit/Basic.h>

#include "server/api/api_impl.h"
#include "tests/support/suite.h"
#include "tests/unit/server/api/fixture.h"

enum { CLUSTERS = 200 };

static struct fixture fixture;

static void open_clusters(void)
{
    fixture_open(&fixture, NULL);
    fixture.api->options.clusters_max = CLUSTERS;
    for (int i = 0; i < CLUSTERS; i++) {
        char name[16];
        snprintf(name, sizeof(name), "c%d", i);
        EXPECT_COMPARE_FATAL(fixture_register(&fixture, name, "a", "Order", "1.0.0"), !=, 0);
    }
    EXPECT_EQUAL_FATAL(fixture.api->cluster_count, CLUSTERS);
}

static void a_write_gives_no_turn_to_other_clusters(void)
{
    open_clusters();
    uint64_t visits = fixture.api->visits;
    EXPECT_COMPARE(fixture_register(&fixture, "c7", "b", "Order", "1.0.0"), !=, 0);
    EXPECT_COMPARE(fixture.api->visits, >, visits);
    EXPECT_COMPARE(fixture.api->visits, <=, visits + 6);
    fixture_close(&fixture);
}

static void each_cluster_has_its_turn_when_it_is_due(void)
{
    open_clusters();
    fixture_advance_ms(&fixture, 60000);
    for (size_t i = 0; i < CLUSTERS; i++) {
        const struct mirror *mirror = replica_mirror(fixture.api->clusters[i]->replica);
        EXPECT_EQUAL(mirror_counts(mirror)->silos_by_status[SILO_STATUS_DEAD], 1);
    }
    fixture_close(&fixture);
}

SUITE_MAIN("server/api/turns", SUITE_CASE(a_write_gives_no_turn_to_other_clusters),
           SUITE_CASE(each_cluster_has_its_turn_when_it_is_due))
