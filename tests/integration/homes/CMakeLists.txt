if(TARGET actors_host)
    # The example host, with hooks between it and the library.
    qvt_program(hooked_host SOURCES "${CMAKE_SOURCE_DIR}/examples/actors/host.c" hooked_actor.c hooked_link.c hooked_silo.c
        LINK actors_host_parts ${CMAKE_DL_LIBS})
    target_link_options(hooked_host PRIVATE "LINKER:--wrap=qvt_silo_start,--wrap=qvt_silo_free,--wrap=qvt_silo_post,--wrap=qvt_homed_pack")

    set(python /usr/bin/python3 -B)
    set(here "${CMAKE_CURRENT_SOURCE_DIR}")
    qvt_script_test(integration_homes_checks COMMAND ${python} "${here}/test_checks.py" LABELS integration)
    qvt_script_test(integration_homes_libqvt_smoke COMMAND ${python} "${here}/test_smoke.py" LABELS integration)
    qvt_script_test(integration_homes_demo COMMAND ${python} "${here}/test_demo.py" LABELS integration slow)
    # Many proofs repeat a fault at each step of a move. The short run takes one step before the release, and one after it.
    qvt_script_test(integration_homes_proofs COMMAND ${python} "${here}/prove.py" "^(?!.*_at_(begun|packed|sent|arrived|stayed)$)"
        LABELS integration slow TIMEOUT 1200 SERIAL)
    qvt_script_test(integration_homes_proofs_all COMMAND ${python} "${here}/prove.py" LABELS integration soak TIMEOUT 1200 SERIAL)
endif()
