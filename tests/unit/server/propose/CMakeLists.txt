# Requests, questions and rules for whatever keeps a registry; the scene keeps one alone. Other suites use them too.
qvt_library(registry_rules SOURCES questions.c requests.c seed_rules.c LINK qvt_propose test_support dep::cunit)
qvt_library(registry_scene SOURCES rollout_scene.c scene.c LINK registry_rules)

foreach(module IN ITEMS drain homes readiness register rollout seed service settling type_rollout upgrade_records request_check write)
    qvt_test(server_propose_${module}_test SOURCES ${module}_test.c LINK registry_scene test_support)
endforeach()
