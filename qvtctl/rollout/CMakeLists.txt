# Shows a rollout and waits for it, for `qvtctl rollout` and `qvtctl release`.
target_sources(qvtctl_parts PRIVATE
    endpoints.c
    messages.c
    show.c
    waiter.c)
