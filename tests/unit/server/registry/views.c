#include "tests/unit/server/registry/views.h"

#include <CUnit/CUnit.h>

#include "server/record/silo_versions.h"

static void expect_slice(qvt_slice slice, qvt_slice parsed)
{
    CU_ASSERT_PTR_EQUAL(slice.data, parsed.data);
    CU_ASSERT_EQUAL(slice.len, parsed.len);
}

/* The versions that the view has in memory are those of its record. */
static void expect_same_versions(const struct registry_silo *view, const struct registry_silo *parsed)
{
    struct silo_versions known = silo_versions_of(view);
    struct silo_versions read = silo_versions_of(parsed);
    struct silo_view_version a;
    struct silo_view_version b;
    /* If you add a member to the struct, compare it below as well. */
    CU_ASSERT_EQUAL(sizeof a, 72);
    while (silo_versions_next(&read, &b)) {
        CU_ASSERT_TRUE_FATAL(silo_versions_next(&known, &a));
        CU_ASSERT_TRUE(qvt_slice_equal(a.actor_type, b.actor_type));
        CU_ASSERT_TRUE(qvt_slice_equal(a.text, b.text));
        CU_ASSERT_TRUE(qvt_slice_equal(a.plain, b.plain));
        CU_ASSERT_EQUAL(a.fingerprint, b.fingerprint);
        CU_ASSERT_EQUAL(a.has_fingerprint, b.has_fingerprint);
        CU_ASSERT_EQUAL(a.schema.reads_min, b.schema.reads_min);
        CU_ASSERT_EQUAL(a.schema.reads_max, b.schema.reads_max);
        CU_ASSERT_EQUAL(a.schema.writes, b.schema.writes);
        CU_ASSERT_EQUAL(a.has_schema, b.has_schema);
        CU_ASSERT_EQUAL(a.homed, b.homed);
    }
    CU_ASSERT_FALSE(silo_versions_next(&known, &a));
}

void expect_as_parsed(const struct registry_silo *view)
{
    struct registry_silo parsed;
    /* If you add a member to the struct, compare it below as well. */
    CU_ASSERT_EQUAL(sizeof parsed, 208);
    CU_ASSERT_EQUAL_FATAL(silo_view_parse(&parsed, view->image), QVT_OK);
    expect_slice(view->id, parsed.id);
    expect_slice(view->instance_id, parsed.instance_id);
    expect_slice(view->address, parsed.address);
    expect_slice(view->zone_id, parsed.zone_id);
    expect_slice(view->etag, parsed.etag);
    expect_slice(view->displaced_by, parsed.displaced_by);
    expect_slice(view->versions, parsed.versions);
    CU_ASSERT_EQUAL(view->incarnation, parsed.incarnation);
    CU_ASSERT_EQUAL(view->mod_revision, parsed.mod_revision);
    CU_ASSERT_EQUAL(view->place, parsed.place);
    CU_ASSERT_EQUAL(view->registered_at_us, parsed.registered_at_us);
    CU_ASSERT_EQUAL(view->dead_since_us, parsed.dead_since_us);
    CU_ASSERT_EQUAL(view->port, parsed.port);
    CU_ASSERT_EQUAL(view->lease_ttl_ms, parsed.lease_ttl_ms);
    CU_ASSERT_EQUAL(view->status, parsed.status);
    CU_ASSERT_EQUAL(view->scheduling, parsed.scheduling);
    CU_ASSERT_EQUAL(view->mark, parsed.mark);
    CU_ASSERT_EQUAL(view->suspect, parsed.suspect);
    CU_ASSERT_EQUAL(view->unhealthy, parsed.unhealthy);
    CU_ASSERT_EQUAL(view->was_ready, parsed.was_ready);
    CU_ASSERT_EQUAL(view->peer_port, parsed.peer_port);
    CU_ASSERT_EQUAL(view->is_lease_over, parsed.is_lease_over);
    CU_ASSERT_EQUAL(view->type_count, parsed.type_count);
    expect_same_versions(view, &parsed);
}
