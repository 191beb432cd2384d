set(QVT_FOLDER_LABELS computing)

# The compiled clients are shared by every build: they take long, and only the machine's libraries matter to them.
set(clients "${CMAKE_SOURCE_DIR}/build/stock")
qvt_script_test(integration_stock_python
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_stock.py" "${clients}"
        Stock.test_python Stock.test_the_annotations_are_those_of_googleapis
    LABELS integration)
foreach(language IN ITEMS cpp go go_silo_of_the_examples)
    qvt_script_test(integration_stock_${language}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_stock.py" "${clients}" Stock.test_${language}
        LABELS integration slow
        TIMEOUT 900
        SERIAL)
endforeach()
