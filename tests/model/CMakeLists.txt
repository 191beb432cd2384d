# The test builds its own searches with spin and gcc, so the flags of this build do not matter to it.
# `./dev soak models` runs this search and the others.
qvt_script_test(model_homes_small COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check.sh" "${CMAKE_CURRENT_BINARY_DIR}/small" small
    LABELS long soak models computing)
