# play.py runs several scenes at once. CI tries one bad build with each server, and leaves the other pairs to the soak.
set(sample_of_bad_builds
    "[.]Gunicorn.*drops|PreloadedGunicorn.*unreachable|Uvicorn.*500|Express.*slow|Cluster.*drops|WithoutActors.*500")
set(only_in_soak "story_bad_builds(?!.*(${sample_of_bad_builds}))|.*[.](Fastify|Grpc)[.]|story_homes.*drops")

set(play ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/play.py")
qvt_script_test(integration_packages_scenes COMMAND ${play} "^(?!${only_in_soak})" LABELS integration slow TIMEOUT 1200)
qvt_script_test(integration_packages_more_scenes COMMAND ${play} "^(${only_in_soak})" LABELS integration long soak TIMEOUT 1200)

qvt_test_cost(integration_packages_scenes 110 BUSY)
qvt_test_cost(integration_packages_more_scenes 200 BUSY)
