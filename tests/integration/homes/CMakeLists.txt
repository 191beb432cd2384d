if(TARGET actors_host)
    # The example host, with hooks between it and the library.
    qvt_program(hooked_host SOURCES "${CMAKE_SOURCE_DIR}/examples/actors/host.c" hooked_actor.c hooked_link.c hooked_silo.c
        LINK actors_host_parts ${CMAKE_DL_LIBS})
    target_link_options(hooked_host PRIVATE "LINKER:--wrap=qvt_silo_start,--wrap=qvt_silo_free,--wrap=qvt_silo_post,--wrap=qvt_homed_pack")

    set(here "${CMAKE_CURRENT_SOURCE_DIR}")
    qvt_script_test(integration_homes_checks COMMAND ${QVT_PYTHON} "${here}/test_checks.py" LABELS integration)
    qvt_script_test(integration_homes_libqvt_smoke COMMAND ${QVT_PYTHON} "${here}/test_smoke.py" LABELS integration threads)
    qvt_script_test(integration_homes_demo COMMAND ${QVT_PYTHON} "${here}/test_demo.py" LABELS integration long soak homes)
    # Many proofs repeat a fault at each step of a move. The short run takes one step before the release, and one after it.
    qvt_script_test(integration_homes_proofs COMMAND ${QVT_PYTHON} "${here}/prove.py" "^(?!.*_at_(begun|packed|sent|arrived|stayed)$)"
        LABELS integration slow TIMEOUT 1200 SERIAL)
    qvt_script_test(integration_homes_proofs_all COMMAND ${QVT_PYTHON} "${here}/prove.py"
        LABELS integration soak homes TIMEOUT 1200 SERIAL)

    # prove.py runs twelve proofs at once.
    qvt_test_cost(integration_homes_demo 40 PROCESSORS 3)
    qvt_test_cost(integration_homes_proofs 110)
    qvt_test_cost(integration_homes_proofs_all 200 PROCESSORS 5)
endif()
