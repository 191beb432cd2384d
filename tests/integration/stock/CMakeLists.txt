set(QVT_FOLDER_LABELS computing)

# The compiled clients are shared by every build: they take long, and only the machine's libraries matter to them.
set(clients "${CMAKE_SOURCE_DIR}/build/stock")
set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_stock.py" "${clients}")

set(compiled cpp go go_example_routes go_silo_of_the_examples)
foreach(client IN LISTS compiled)
    qvt_script_test(integration_stock_${client} COMMAND ${run} Stock.test_${client} LABELS integration long soak TIMEOUT 900 SERIAL)
endforeach()

list(TRANSFORM compiled PREPEND Stock.test_ OUTPUT_VARIABLE compiled_tests)
qvt_script_test(integration_stock_python COMMAND ${run} --except ${compiled_tests} LABELS integration)
