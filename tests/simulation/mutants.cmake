# Deliberate bugs that the simulation must find. CMakeLists.txt builds them, and tools/lint/mutants.cmake checks their quotes.
#
#   qvt_mutant(<name> <file> <from> <to> [<argument>...])
#       Builds the simulation with a copy of the file, in which <to> replaces <from>. The file must have <from> exactly once.
#       The arguments go to the simulation, and some story must then break a rule.

qvt_mutant(lost_compare tests/simulation/store_model.c
    "if (!position_equal(append->expected, &store->primary.head)) {"
    "if (append->expected == NULL) {")
qvt_mutant(expiry_without_condition server/replica/commit.c
    "replica->lapsed[replica->append.lapsed_count++] = silo->incarnation"
    "replica->lapsed[0] = silo->incarnation")
qvt_mutant(resume_off_by_one server/api/watch/watch.c
    "watcher->seen.revision + 1"
    "watcher->seen.revision + (watcher->given == 0 ? 2 : 1)")
qvt_mutant(stale_refusal server/replica/commit.c
    "if (!store_is_shared(replica->store)) {\n        answer_proposed_commands"
    "if (store_is_shared(replica->store)) {\n        answer_proposed_commands")
qvt_mutant(retry_applied_twice server/propose/batch.c
    "return requests_find(&batch->mirror->requests, request_id)"
    "return request_id.len == 0 ? requests_find(&batch->mirror->requests, request_id) : NULL")
qvt_mutant(actor_goes_back common/rules/rollouts/rollout.c
    "return rollout_rank(number, slot)"
    "return rollout_rank(number + basis_points, slot)")
qvt_mutant(drain_without_check server/api/methods/drains/drain.c
    "check.result == STOP_BLOCKED && may_refuse"
    "check.result == STOP_BLOCKED && may_refuse && request->force")
qvt_mutant(asked_for_and_retirable server/control/drains/versions.c
    "has_callers ? VERSION_IN_USE : "
    "has_callers ? without_callers : ")

# Mutants for stories with homes.
qvt_mutant(lease_not_awaited server/replica/homes/homes.c
    "is_over ? now_us :"
    "is_over || ends ? now_us :" --homes)
qvt_mutant(stay_under_old_term common/rules/homes/home_plan.c
    ".holder = slot->holder,\n                               .term = HOME_TERM_NEW"
    ".holder = slot->holder,\n                               .term = slot->term" --homes)
qvt_mutant(no_rest_after_load common/rules/homes/home_load.c
    "< (uint64_t)REST_US"
    "< 1" --homes)
qvt_mutant(release_of_any_move server/propose/homes/homes_move.c
    " || slot->target_term != end->target_term"
    "" --homes)
qvt_mutant(no_hold server/replica/homes/homes.c
    "(int64_t)longest_ms * 1000"
    "(int64_t)longest_ms" --homes)
qvt_mutant(claims_ignored server/propose/homes/homes_register.c
    "registration->n_homes > 0"
    "registration->n_homes > 1" --homes)
qvt_mutant(lapsed_silo_keeps_actors client/lib/host/homes/host.c
    "each_slot(host, reapply_record)"
    "(void)reapply_record" --homes)
qvt_mutant(packet_of_any_move client/lib/host/homes/slot.c
    " && slot->record.target_term == move->term"
    "" --homes)
qvt_mutant(memory_after_release client/lib/host/homes/slot.c
    "is_held && slot->phase != SLOT_RELEASING"
    "is_held" --homes)
qvt_mutant(runs_after_sending client/lib/host/homes/slot.c
    "slot_runs_actors(slot) ? SLOT_DECLINING : SLOT_GIVING_UP"
    "SLOT_DECLINING" --homes)

# Mutants for stories of releases.
qvt_mutant(time_of_step_before server/control/rollouts/measure.c
    "if (is_new_step || has_crashed ||"
    "if (has_crashed ||" --releases)
qvt_mutant(silence_passes common/rules/rollouts/rollout_plan.c
    "find_flagged_type(input, ROLLOUT_SILENT, plan)"
    "find_flagged_type(input, 0, plan)" --releases)
qvt_mutant(crashes_unseen server/propose/guard/crashes.c
    "&& has_crashed(draft, before, now)"
    "&& has_crashed(draft, NULL, now)" --releases)
qvt_mutant(one_crash_stops common/rules/guard/crashes.c
    "target->count >= CRASHES_TO_STOP +"
    "target->count >= 1 +" --releases)
qvt_mutant(share_without_silos common/rules/rollouts/rollout_plan.c
    "min_u32(carried, share)"
    "max_u32(carried, share)" --releases)
qvt_mutant(crash_shrinks_share server/propose/guard/crashes.c
    "rollout->step_state->passed = false"
    "rollout->step_state = NULL" --releases)
qvt_mutant(always_ready server/mirror/rollouts/ready.c
    "type->target.ready <"
    "type->target.ready * 0 <=" --releases)
qvt_mutant(too_few_ready server/mirror/rollouts/ready.c
    "type->target.ready <"
    "type->target.ready + 1 <" --releases)
qvt_mutant(old_silos_seem_gone common/rules/rollouts/readiness.c
    "input.may_lack_silos && !input.was_ready"
    "input.may_lack_silos && false" --releases)
qvt_mutant(stop_stays_lost server/propose/recovery/put_rollouts.c
    "return stored == ROLLOUT_STATE_ROLLED_BACK ||"
    "return !went_on ||" --releases)
qvt_mutant(cordon_stays_lost server/propose/recovery/put_silos.c
    "if (edit.scheduling != NULL) {\n        return put_dead_silo"
    "if (edit.scheduling != NULL && edit.drain != NULL) {\n        return put_dead_silo" --releases)
qvt_mutant(policy_deletion_stays_lost server/propose/recovery/put_policies.c
    "return stored == NULL ? QVT_OK"
    "return stored == NULL || write->record == NULL ? QVT_OK")
qvt_mutant(earlier_write_wins server/mirror/recovery/writes.c
    "write->time_us < time_us) {"
    "write->time_us < time_us && kind != WRITE_POLICY) {")
qvt_mutant(unchanged_write_does_not_count server/propose/recovery/confirm.c
    "if (writes_cover(recent, &entry)) {"
    "if (writes_cover(recent, &entry) || entry.kind == RECORD_KIND_POLICY) {")
qvt_mutant(resume_stays_lost server/mirror/recovery/rollouts.c
    "trail->lacks_decision |= is_lost; break;"
    "break;" --releases)
qvt_mutant(advance_stays_lost server/mirror/recovery/rollouts.c
    "|= is_lost && is_advance(entry)"
    "&= is_advance(entry)")
qvt_mutant(uncordon_stays_lost server/propose/recovery/put_silos.c
    "!has_staged_itself(edit)) {"
    "!has_staged_itself(edit) && edit->known->operator_scheduling != SCHEDULING_UNSPECIFIED) {" --releases)
qvt_mutant(cancel_stays_lost server/propose/recovery/put_silos.c
    "stored.started_at_us > known->started_at_us ||\n"
    "stored.started_at_us >= known->started_at_us ||\n" --callers)
qvt_mutant(skip_stays_lost server/propose/recovery/put_owners.c
    "service.skip = known->skip;"
    "service.skip = stored->skip;" --services)
qvt_mutant(replaced_starts_again server/propose/rollouts/type_rollout.c
    "build != NULL && build_starts(build, &edit.lineup)"
    "build != NULL" --releases)
qvt_mutant(replaced_stays_open server/propose/rollouts/rollout_draft.c
    "rollout_draft_set_state(edit, ROLLOUT_STATE_REPLACED)"
    "(void)ROLLOUT_STATE_REPLACED" --releases)

# Mutants for stories of services.
qvt_mutant(no_limit_of_load common/rules/rollouts/shares.c
    "lineup->max_load * silos"
    "100.0 * silos" --services)
qvt_mutant(replacement_rejects common/rules/rollouts/builds.c
    "target != NULL && lineup->rollout.state == ROLLOUT_STATE_FROZEN"
    "target != NULL && lineup->rollout.state == ROLLOUT_STATE_RUNNING" --services)
qvt_mutant(new_build_is_proven common/rules/rollouts/builds.c
    "lineup->is_settling ? STANDING_PROVEN"
    "lineup->is_settling || lineup->count > 2 ? STANDING_PROVEN" --services)
qvt_mutant(only_one_service_judged common/rules/placement.c
    "build->service != judged &&"
    "judged == NULL &&" --services)

# Mutants for builds that callers cannot reach.
qvt_mutant(first_answer_not_awaited server/control/rollouts/reach.c
    "type->verdict.is_silent = true"
    "(void)type" --services)
qvt_mutant(complaint_holds_nothing common/rules/guard/complaints.c
    "return COMPLAINTS_HOLD"
    "return COMPLAINTS_NONE" --services)
qvt_mutant(unreached_wait_ends common/rules/guard/complaints.c
    "!input->is_unreached"
    "true" --services)
qvt_mutant(complaint_never_stops common/rules/guard/complaints.c
    "return COMPLAINTS_STOP"
    "return COMPLAINTS_HOLD" --services)
qvt_mutant(answers_do_not_prevent_stop common/rules/guard/complaints.c
    "if (news->target_ok > 0) {"
    "if (false) {" --services)
qvt_mutant(one_complaint_stops common/rules/guard/complaints.c
    "return COMPLAINTS_HOLD"
    "return COMPLAINTS_STOP" --services)
qvt_mutant(complaint_holds_for_ever common/rules/guard/complaints.c
    "memory->is_open = false"
    "(void)memory" --services)
qvt_mutant(unsafe_call_repeated common/rules/attempts.c
    "outcome == ATTEMPT_LOST && !call.is_safe"
    "false" --services)
qvt_mutant(repeats_without_end common/rules/attempts.c
    "attempts->repeats++"
    "(void)attempts" --services)
qvt_mutant(repeats_cost_nothing common/rules/attempts.c
    "history->debt += ATTEMPTS_CALLS_PER_REPEAT"
    "(void)history" --services)
qvt_mutant(first_round_ends_early common/rules/attempts.c
    "attempts->pause_ms > 0 && attempts->tried_count > 0"
    "attempts->tried_count > 0" --services)
qvt_mutant(pauses_without_end common/rules/attempts.c
    "return since_ms + attempts->patience_ms"
    "return since_ms + 100 * (int64_t)attempts->patience_ms" --services)

# Mutants for stories with callers.
qvt_mutant(needed_build_drains server/propose/drains/drain.c
    "QVT_TRY(drains_check_release(draft, silo))"
    "(void)silo" --callers)
qvt_mutant(drain_goes_on server/propose/drains/needed_builds.c
    "need == NULL && need_has_callers("
    "need != NULL && need_has_callers(" --callers)
qvt_mutant(needs_not_listed server/api/methods/rollouts/service.c
    "need.cause == NEED_NONE"
    "need.cause != NEED_DOUBT" --callers)
qvt_mutant(no_silo_held server/mirror/rollouts/ready.c
    "ready < readiness_places_beside_need("
    "ready <= readiness_places_beside_need(" --callers)
qvt_mutant(lost_silo_frees_place server/mirror/rollouts/ready.c
    "witness->may_lack_ready_silos(witness->data)"
    "false" --callers)
qvt_mutant(no_wait_for_callers server/control/callers/callers.c
    "age_us < CALLERS_RETURN_US"
    "age_us < 0" --callers)
qvt_mutant(restart_unnoticed server/control/callers/callers.c
    "silo->started_at_us < callers->started_us"
    "silo->started_at_us < 0" --callers)
qvt_mutant(share_hides_need server/control/callers/needs.c
    "service->n_builds > 0 ? service_current_build(service)->key : 0"
    "0" --callers)
qvt_mutant(served_build_is_stranded server/control/callers/needs.c
    "if (missing[0] != "
    "if (missing[0] == " --callers)
qvt_mutant(silos_are_no_callers server/control/callers/needs.c
    "caller != NULL || group->has_outside_caller"
    "group->has_outside_caller" --callers)
qvt_mutant(winner_serves_nobody server/control/callers/needs.c
    "(build->is_winner && !awaits_cancel) || ("
    "!build->is_winner && !awaits_cancel && (" --callers)

# Mutants for stories with groups.
qvt_mutant(routes_ignore_labels server/api/find/routes.c
    "query.n_labels = request->n_labels"
    "query.n_labels = 0" --groups)
qvt_mutant(labels_need_no_build server/control/callers/needs.c
    "if (!type_offer_serves(offers, offer, &parsed_query.query))"
    "parsed_query.query.labels = NULL; if (!type_offer_serves(offers, offer, &parsed_query.query))" --groups)
qvt_mutant(labeled_load_unlimited common/rules/group_load.c
    "!has_slot(entry->kept, entry, query->slot)"
    "false" --groups)
qvt_mutant(near_load_unlimited common/rules/group_load.c
    "!has_slot(entry->kept_near, entry, query->slot)"
    "false" --groups)
qvt_mutant(group_keeps_too_little common/rules/group_load.c
    "find_carried_ranks(entry, entry->labeled, labeled)"
    "find_carried_ranks(entry, (entry->labeled + 1) / 2, labeled)" --groups)
qvt_mutant(last_step_ignores_labels common/rules/rollouts/rollout_plan.c
    "input->lacks_labels && input->next_basis_points == 0"
    "input->lacks_labels && false" --groups)
qvt_mutant(guard_compares_all_silos server/control/guard/calls.c
    "verdict_leave_out(&sum, past, &part)"
    "(void)past, (void)part" --groups)
qvt_mutant(registration_undoes_label server/propose/register.c
    "next->kept_labels = &before->traits.labels"
    "next->kept_labels = NULL" --groups)
qvt_mutant(unlabeled_silos_kept common/rules/rollouts/readiness.c
    "need.labeled_silos == 0"
    "true" --groups)
qvt_mutant(size_falls_in_place common/rules/rollouts/builds.c
    "!is_being_replaced(lineup, target)"
    "(!is_being_replaced(lineup, target) || true)" --groups)

# Faults that the check of a certain invariant must find. A broken rule of a judge does not count.
qvt_mutant(answer_ignores_append server/replica/commit.c
    "pending->depends = before > 0"
    "pending->depends = before > 1" --invariant "commit 6:")
qvt_mutant(dead_set_still_runs server/mirror/version_set.c
    "set->silos.running <= 1"
    "set->silos.running == 1" --invariant "mirror 12:")
qvt_mutant(slot_taken_without_move common/rules/homes/home_plan.c
    "slot->target == 0 && role_of(plan, holder) == HOME_GONE"
    "slot->target == 0 && (role_of(plan, holder) == HOME_GONE || role_of(plan, holder) == HOME_LEAVES)"
    --homes --invariant "homes 7:")
qvt_mutant(draining_callers_forgotten server/control/callers/needs.c
    "needs->causes |= 1u << NEED_DRAINING_CALLERS"
    "(void)needs" --callers --invariant "needs 4:")
