qvt_test(server_app_test SOURCES app_test.c LINK test_support qvt_app)
qvt_test(server_standstill_test SOURCES standstill_test.c LINK test_support qvt_app)
qvt_test(server_certificate_watch_test SOURCES certificate_watch_test.c LINK test_support qvt_app)
