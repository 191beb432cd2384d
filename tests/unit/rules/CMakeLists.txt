qvt_library(rules_scene SOURCES lineups.c scene.c LINK qvt_guard_rules dep::cunit)

foreach(module IN ITEMS address build_key builds comparison crashes drain etag fallback health home_load home_pace home_plan incarnation limits semver range placement placement_builds placement_combine placement_match placement_rollout placement_rules placement_sort placement_walk position readiness rollout_plan rollout routes shares watch_names)
    qvt_test(rules_${module}_test SOURCES ${module}_test.c LINK rules_scene test_support qvt_guard_rules)
endforeach()

qvt_test(rules_builds_stories_test SOURCES builds_stories_test.c workload.c LINK test_support qvt_guard_rules)
qvt_test(rules_endpoint_test SOURCES endpoint_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_tally_test SOURCES tally_test.c LINK test_support qvt_guard_rules qvt_messages)
qvt_test(rules_finding_test SOURCES finding_test.c LINK test_support qvt_guard_rules qvt_messages)
qvt_test(rules_verdict_silence_test SOURCES verdict_silence_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_verdict_quiet_test SOURCES verdict_quiet_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_verdict_pins_test SOURCES verdict_pins_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_verdict_worlds_test SOURCES verdict_worlds_test.c LINK test_support qvt_guard_rules LABELS soak)
qvt_test(rules_guard_sites_test SOURCES guard_sites_test.c LINK test_support qvt_bench_player LABELS slow)

target_link_libraries(rules_placement_walk_test PRIVATE test_alloc)
