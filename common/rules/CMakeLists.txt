qvt_require(xxhash)

qvt_library(qvt_rules
    SOURCES
        address.c
        build_key.c
        capabilities.c
        drain.c
        error_field.c
        etag.c
        health.c
        home.c
        home_joins.c
        home_links.c
        home_load.c
        home_pace.c
        home_plan.c
        home_share.c
        incarnation.c
        placement.c
        placement_order.c
        placement_request.c
        placement_rules.c
        position.c
        range.c
        range_parse.c
        rollout.c
        routes.c
        scan.c
        semver.c
        slot_hash.c
        validate.c
        watch_names.c
    LINK qvt_base)

# Only qvtd and qvtctl need these, so they stay out of libqvt.
qvt_library(qvt_guard_rules
    SOURCES builds.c comparison.c crashes.c endpoint.c fallback.c finding.c readiness.c rollout_plan.c rollout_settings.c
        shares.c tally.c verdict.c voter.c votes.c
    LINK qvt_rules qvt_messages m)

# Small, because registrations and watches need these, or finds that were not asked before.
set_source_files_properties(address.c build_key.c capabilities.c error_field.c incarnation.c range_parse.c watch_names.c
    PROPERTIES COMPILE_OPTIONS "$<$<CONFIG:RelWithDebInfo>:-Os>")

# Only the header: the hash function is compiled into the files that use it, so that libqvt needs no further library.
target_include_directories(qvt_rules PUBLIC "$<TARGET_PROPERTY:dep::xxhash,INTERFACE_INCLUDE_DIRECTORIES>")
