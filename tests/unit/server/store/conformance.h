/* The rules that every store keeps. STORE_KIND says which one is under test. */
#ifndef QVT_TESTS_UNIT_SERVER_STORE_CONFORMANCE_H
#define QVT_TESTS_UNIT_SERVER_STORE_CONFORMANCE_H

/* X(case): conformance_log.c */
#define CONFORMANCE_LOG_CASES(X)                                                                                       \
    X(a_cluster_that_nobody_created_is_empty_at_revision_0)                                                            \
    X(an_append_moves_the_head_and_keeps_records_and_history)                                                          \
    X(positions_and_origins_are_loaded_unchanged)                                                                      \
    X(an_empty_key_and_an_empty_value_are_loaded_unchanged)                                                            \
    X(a_put_replaces_and_a_delete_removes_one_record)                                                                  \
    X(an_append_on_an_old_head_conflicts_and_returns_the_missed_changes)                                               \
    X(an_append_on_another_history_conflicts_and_returns_no_changes)                                                   \
    X(a_refused_append_applies_nothing)                                                                                \
    X(a_change_with_many_records_is_applied_whole)                                                                     \
    X(clusters_do_not_see_each_other)                                                                                  \
    X(only_clusters_with_changes_are_listed)                                                                           \
    X(a_forgotten_log_leaves_nothing_and_may_begin_anew)                                                               \
    X(history_below_keep_from_is_trimmed_but_the_newest_change_stays)                                                  \
    X(an_append_on_a_trimmed_head_conflicts_and_returns_no_changes)                                                    \
    X(other_logs_are_notified_of_every_change_once_and_in_order)                                                       \
    X(a_log_may_be_closed_from_its_own_callbacks)                                                                      \
    X(a_reload_shares_the_newest_images_with_the_history)                                                              \
    X(a_random_walk_survives_a_restart)                                                                                \
    X(running_out_of_memory_applies_nothing)

/* X(case): conformance_leases.c */
#define CONFORMANCE_LEASES_CASES(X)                                                                                    \
    X(a_granted_lease_runs_for_its_ttl)                                                                                \
    X(a_renewal_gives_the_full_ttl_again)                                                                              \
    X(a_renewal_without_lease_finds_none)                                                                              \
    X(lapsed_leases_are_listed_longest_first_and_at_most_max)                                                          \
    X(a_dropped_lease_is_gone)                                                                                         \
    X(a_lease_that_is_over_can_be_renewed_until_dropped)                                                               \
    X(an_append_on_lapsed_leases_is_unmet_while_one_runs)                                                              \
    X(an_append_counts_the_renewals_that_were_asked_for_before)                                                        \
    X(a_refused_append_grants_nothing)                                                                                 \
    X(loaded_silos_that_are_not_dead_have_a_full_lease)                                                                \
    X(a_commit_ends_leases_after_its_grants)                                                                           \
    X(leases_end_when_the_next_lapse_says)                                                                             \
    X(the_end_of_a_lease_is_not_passed_over)                                                                           \
    X(each_cluster_has_its_own_leases)                                                                                 \
    X(published_values_are_collected_until_they_expire)                                                                \
    X(a_replica_replaces_its_own_value)                                                                                \
    X(a_published_value_never_moves_the_head)

#define CONFORMANCE_DECLARE(name) void name(void);
CONFORMANCE_LOG_CASES(CONFORMANCE_DECLARE)
CONFORMANCE_LEASES_CASES(CONFORMANCE_DECLARE)
#undef CONFORMANCE_DECLARE

#endif
