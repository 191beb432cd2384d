qvt_library(qvt_app
    SOURCES
        security.c
        certificates.c
        config_file.c
        driver.c
        entropy_pool.c
        file_watch.c
        flag_table.c
        flag_value.c
        flags.c
        health_port.c
        listening.c
        open_store.c
        start_wait.c
        server.c
        systemd.c
        standard_services.c
        standstill.c
        text_file.c
    LINK qvt_gateway qvt_descriptors qvt_tables qvt_rpc_standard qvt_rpc dep::uv)

qvt_program(qvtd INSTALL SOURCES main.c LINK qvt_app)
