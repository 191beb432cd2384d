set(QVT_FOLDER_LABELS proxy)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_web_programs.py")
qvt_script_test(integration_web_programs COMMAND ${run} --except SocketIo Mcp YWebsocket LABELS integration long soak)
qvt_script_test(integration_web_programs_socket_io COMMAND ${run} SocketIo LABELS integration soak)
qvt_script_test(integration_web_programs_mcp COMMAND ${run} Mcp LABELS integration soak)
qvt_script_test(integration_web_programs_y_websocket COMMAND ${run} YWebsocket LABELS integration soak)
