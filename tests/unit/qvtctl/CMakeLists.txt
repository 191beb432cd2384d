foreach(module IN ITEMS choice drop_detector flags hangs haproxy_templates lasting_hangs left_endpoints local_line
        local_served open_tabs pin_users port_use request_log table totals trial_address trial_judge trial_page value)
    qvt_test(cli_${module}_test SOURCES ${module}_test.c LINK test_support qvtctl_parts)
endforeach()
