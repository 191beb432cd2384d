# The checks of `./dev lint`. They read the sources, and need nothing built.
foreach(name IN ITEMS layers sources paths conditionals csharp reasons clocks references advice fixtures)
    qvt_script_test(lint_${name} COMMAND ${QVT_PYTHON} tools/lint/${name}.py LABELS lint)
endforeach()
qvt_script_test(lint_left_out COMMAND ${QVT_PYTHON} tools/lint/left_out.py "${PROJECT_BINARY_DIR}" LABELS lint)
qvt_script_test(lint_windows_checkout COMMAND tests/packaging/windows_checkout.sh LABELS lint)
qvt_script_test(lint_itself COMMAND ${QVT_PYTHON} tools/lint/test_lint.py LABELS lint)
qvt_script_test(lint_itself_python_tests COMMAND ${QVT_PYTHON} tools/lint/test_python_tests.py LABELS lint)

qvt_script_test(lint_format COMMAND tools/lint/linters.sh c LABELS lint MAY_SKIP)
qvt_script_test(lint_python COMMAND tools/lint/linters.sh python LABELS lint)
qvt_script_test(lint_shell COMMAND tools/lint/linters.sh shell LABELS lint)
qvt_script_test(lint_dotnet COMMAND client/dotnet/run.sh lint LABELS lint MAY_SKIP)
