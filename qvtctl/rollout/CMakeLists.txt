# Shows a rollout and waits for it, for `qvtctl rollout` and `qvtctl release`.
target_sources(qvtctl_parts PRIVATE
    endpoints.c
    hang_advice.c
    messages.c
    show.c
    waiter.c)
