# Each test builds its own searches with spin and gcc, so the flags of this build do not matter to them.
set(check "${CMAKE_CURRENT_SOURCE_DIR}/check.sh")
set(here "${CMAKE_CURRENT_BINARY_DIR}")
qvt_script_test(model_homes_rules COMMAND "${check}" "${here}/rules" rules LABELS soak)
qvt_script_test(model_homes_small COMMAND "${check}" "${here}/small" small LABELS slow)
qvt_script_test(model_homes_large COMMAND "${check}" "${here}/large" large LABELS soak TIMEOUT 7200)
