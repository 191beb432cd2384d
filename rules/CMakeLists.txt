qvt_require(xxhash)

qvt_library(qvt_rules
    SOURCES
        address.c
        capabilities.c
        comparison.c
        crashes.c
        drain.c
        error_field.c
        etag.c
        health.c
        home.c
        home_plan.c
        home_scene.c
        incarnation.c
        placement.c
        placement_match.c
        placement_order.c
        placement_request.c
        placement_rules.c
        placement_sort.c
        position.c
        range.c
        range_emit.c
        range_parse.c
        rollout.c
        rollout_plan.c
        scan.c
        semver.c
        shares.c
        slot_key.c
        validate.c
        verdict.c
        watch_names.c
    LINK qvt_base m)

# Small, because registrations and watches need these, or finds that were not asked before.
set_source_files_properties(address.c capabilities.c error_field.c incarnation.c range_emit.c range_parse.c watch_names.c
    PROPERTIES COMPILE_OPTIONS "$<$<CONFIG:RelWithDebInfo>:-Os>")

# Only the header: slot_hash.h compiles the hash function into its callers, so that libqvt needs no further library.
target_include_directories(qvt_rules PUBLIC "$<TARGET_PROPERTY:dep::xxhash,INTERFACE_INCLUDE_DIRECTORIES>")
