qvt_library(qvt_app
    SOURCES
        certificate_watch.c
        driver.c
        entropy_pool.c
        flag_table.c
        flag_value.c
        flags.c
        listening.c
        open_store.c
        security.c
        server.c
        standard_services.c
        standstill.c
        start_wait.c
        systemd.c
        text_file.c
    LINK qvt_gateway qvt_descriptors qvt_tables qvt_rpc_standard qvt_rpc dep::uv)

qvt_program(qvtd INSTALL SOURCES main.c LINK qvt_app)
