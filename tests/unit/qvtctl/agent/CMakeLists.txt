qvt_test(cli_containers_test SOURCES containers_test.c LINK test_support qvtctl_parts)
