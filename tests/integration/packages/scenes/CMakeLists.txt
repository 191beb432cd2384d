# play.py runs twelve scenes at once. CI plays a sample of the bad builds, and the other scenes except those named here.
set(sample_of_bad_builds "[.]Gunicorn.*drops|Express.*drops|Uvicorn.*500|Cluster.*500|WithoutActors.*slow")
string(JOIN "|" only_in_soak
    "story_bad_builds(?!.*(${sample_of_bad_builds}))"
    "story_good_releases[.](Fastify|Grpc)"
    "story_homes.*(drops|two_trackers)"
    "story_faults.*the_status"
    "story_secured[.]Tokens")

set(play ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/play.py")
qvt_script_test(integration_packages_scenes COMMAND ${play} "^(?!${only_in_soak})" LABELS integration slow TIMEOUT 1200)
qvt_script_test(integration_packages_more_scenes COMMAND ${play} "^(${only_in_soak})" LABELS integration long soak TIMEOUT 1200)

qvt_test_cost(integration_packages_scenes 110 BUSY)
qvt_test_cost(integration_packages_more_scenes 200 BUSY)
