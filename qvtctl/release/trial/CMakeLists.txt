# --try and --test of `qvtctl release`. Begin reading at trial.c.
target_sources(qvtctl_parts PRIVATE
    address.c
    curl_log.c
    current.c
    fetch.c
    judge.c
    page.c
    trial.c
    tries.c
    user_test.c
    visit.c)
target_link_libraries(qvtctl_parts PRIVATE dep::gumbo)
