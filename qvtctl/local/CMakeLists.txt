# The socket for the packages, which `qvtctl silo run` and `qvtctl route local` serve.
target_sources(qvtctl_parts PRIVATE
    line.c
    local_socket.c
    needs.c
    next_attempt.c
    served.c
    worker.c)
