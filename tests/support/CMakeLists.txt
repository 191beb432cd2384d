qvt_require(cunit)

# The main of every CUnit executable and a clock that tests move.
qvt_library(test_support SOURCES suite.c virtual_clock.c LINK qvt_base dep::cunit)

# Allocations that fail on demand; only for executables whose code under test is linked statically.
qvt_library(test_alloc SOURCES alloc.c)
target_link_options(test_alloc INTERFACE
    -Wl,--wrap=malloc -Wl,--wrap=calloc -Wl,--wrap=realloc -Wl,--undefined=__wrap_malloc)

# Certificates made on the spot.
qvt_library(test_certificates SOURCES certificates.c LINK qvt_base dep::gnutls)

# Virtual time for whole processes: clients, servers and the sockets between them.
qvt_library(test_virtual_loops SOURCES virtual_loops.c LINK qvt_base)
