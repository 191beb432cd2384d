set(QVT_FOLDER_LABELS arm64)

qvt_library(rules_scene SOURCES rollouts/lineups.c scene.c LINK qvt_guard_rules test_support dep::cunit)

foreach(path IN ITEMS
        address attempts etag health incarnation label_filter limits placement placement_combine placement_match
        placement_rules placement_sort placement_traits placement_walk position range routes semver watch_names
        drains/drain
        guard/comparison guard/complaints guard/crashes guard/fallback guard/verdict
        homes/announcement homes/holder_wait homes/home_load homes/home_pace homes/home_plan
        rollouts/build_key rollouts/build_name rollouts/builds rollouts/group_load rollouts/placement_builds
        rollouts/placement_rollout rollouts/readiness rollouts/rollout rollouts/rollout_plan rollouts/shares)
    cmake_path(GET path FILENAME module)
    qvt_test(rules_${module}_test SOURCES ${path}_test.c LINK rules_scene test_support qvt_guard_rules)
endforeach()

qvt_test(rules_builds_stories_test SOURCES rollouts/builds_stories_test.c rollouts/workload.c LINK test_support qvt_guard_rules)
qvt_test(rules_endpoint_test SOURCES guard/endpoint_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_voter_test SOURCES guard/voter_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_vote_kind_test SOURCES guard/vote_kind_test.c LINK test_support qvt_guard_rules qvt_messages)
qvt_test(rules_vote_stop_test SOURCES guard/vote_stop_test.c LINK test_support qvt_guard_rules qvt_messages)
qvt_test(rules_vote_suspicion_test SOURCES guard/vote_suspicion_test.c LINK test_support qvt_guard_rules qvt_messages)
qvt_test(rules_tally_test SOURCES guard/tally_test.c LINK test_support qvt_guard_rules qvt_messages)
qvt_test(rules_finding_test SOURCES guard/finding_test.c LINK test_support qvt_guard_rules qvt_messages)
qvt_test(rules_earlier_users_test SOURCES guard/earlier_users_test.c LINK test_support qvt_guard_rules qvt_messages)
qvt_test(rules_verdict_silence_test SOURCES guard/verdict_silence_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_verdict_quiet_test SOURCES guard/verdict_quiet_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_verdict_pins_test SOURCES guard/verdict_pins_test.c LINK test_support qvt_guard_rules)
qvt_test(rules_verdict_worlds_test SOURCES guard/verdict_worlds_test.c LINK test_support qvt_guard_rules
    LABELS soak computing)
qvt_test(rules_guard_sites_test SOURCES guard/guard_sites_test.c LINK test_support qvt_bench_player LABELS slow computing)

target_link_libraries(rules_placement_walk_test PRIVATE test_alloc)
