# Only the host of libqvt, because other parts of the library have the same names as parts of the tracker.
set(host homes/actor.c homes/host.c homes/move.c homes/packet.c homes/slot.c homes/timer.c homes/turn.c text_map.c)
list(TRANSFORM host PREPEND "${CMAKE_SOURCE_DIR}/client/src/")
qvt_library(simulation_host SOURCES ${host} INCLUDE "${CMAKE_SOURCE_DIR}/client/include" LINK qvt_rules qvt_base)

qvt_library(simulation_world
    SOURCES admin.c call.c caller.c chunks.c faults.c follower.c homed_silo.c homes_judge.c judge.c link.c operator.c
        server.c silo.c timeline.c tracker.c upgrade_ask.c upgrade_judge.c world.c
    LINK qvt_service qvt_store qvt_registry simulation_host qvt_base)

# Some stories under the sanitizers; their mass is run without (./dev test --all).
qvt_test(simulation SOURCES main.c LINK simulation_world ARGS --count 100)
qvt_script_test(simulation_homes COMMAND simulation --homes --count 24)

#   qvt_mutant(<name> <file> <seeds> <from> <to> [<argument>...])
#       The simulation with one fault planted in a copy of the file, in the place of the original: a rule must not hold within
#       so many seeds. No object of a product knows of it.
function(qvt_mutant name file seeds from to)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${CMAKE_SOURCE_DIR}/${file}")
    file(READ "${CMAKE_SOURCE_DIR}/${file}" code)
    string(FIND "${code}" "${from}" found)
    if(found EQUAL -1)
        message(FATAL_ERROR "mutant ${name}: ${file} no longer has: ${from}")
    endif()
    string(REPLACE "${from}" "${to}" code "${code}")
    set(mutated "${CMAKE_CURRENT_BINARY_DIR}/mutant_${name}.c")
    file(CONFIGURE OUTPUT "${mutated}" CONTENT "${code}" @ONLY)
    qvt_test(simulation_mutant_${name} SOURCES main.c "${mutated}" LINK simulation_world
        ARGS --expect-broken --count ${seeds} ${ARGN})
endfunction()

qvt_mutant(lost_compare tests/simulation/server.c 200
    "if (!position_equal(append->expected, &server->primary.head)) {"
    "if (append->expected == NULL) {")
qvt_mutant(expiry_without_condition server/replica/terms.c 400
    "replica->conditions[replica->append.lapsed_count++] = silo->incarnation"
    "replica->conditions[0] = silo->incarnation")
qvt_mutant(resume_off_by_one server/service/watch_step.c 200
    "watcher->seen.revision + 1"
    "watcher->seen.revision + (watcher->given == 0 ? 2 : 1)")
qvt_mutant(stale_refusal server/replica/commit.c 400
    "if (!store_is_shared(replica->store)) {"
    "if (store_is_shared(replica->store)) {")
qvt_mutant(retry_applied_twice server/registry/batch.c 400
    "return requests_find(&batch->registry->requests, request_id)"
    "return request_id.len == 0 ? requests_find(&batch->registry->requests, request_id) : NULL")
qvt_mutant(actor_goes_back rules/rollout.c 400
    "return rollout_rank(number, slot)"
    "return rollout_rank(number + basis_points, slot)")
qvt_mutant(step_taken_twice server/registry/propose_rollout.c 400
    "image == NULL || image_origin(image).revision != move_asked->mod_revision"
    "image == NULL")
qvt_mutant(drain_without_check server/registry/propose_drain.c 400
    "bool is_outdated = command->offers_revision != draft->batch->offers_revision"
    "bool is_outdated = command->offers_revision == UINT64_MAX")
qvt_mutant(asked_for_and_retirable server/upgrade/versions.c 400
    "version->finds > 0 ? VERSION_IN_USE : "
    "")

# Stories with homes take longer, so each search begins at a seed that has found the fault before.
qvt_mutant(lease_not_awaited server/replica/last_leases.c 1000
    "is_over ? now_us :"
    "is_over || ends ? now_us :" --homes --from 6)
qvt_mutant(stay_under_old_term rules/home_scene.c 1000
    ".term = HOME_TERM_NEW"
    ".term = slot->term" --homes)
qvt_mutant(release_of_any_move server/registry/propose_homes.c 1000
    " || slot->target_term != end->target_term"
    "" --homes --from 118)
qvt_mutant(no_hold server/replica/last_leases.c 1000
    "(int64_t)longest_ms * 1000"
    "(int64_t)longest_ms" --homes --from 45)
qvt_mutant(claims_ignored server/registry/draft_homes.c 1000
    "registration->n_homes > 0"
    "registration->n_homes > 1" --homes --from 102)
qvt_mutant(lapsed_silo_keeps_actors client/src/homes/host.c 1000
    "each_slot(host, follow_again)"
    "(void)follow_again" --homes)
qvt_mutant(packet_of_any_move client/src/homes/move.c 1000
    " && slot->record.target_term == move->term"
    "" --homes --from 88)
qvt_mutant(memory_after_release client/src/homes/slot.c 1000
    "is_held && slot->phase != SLOT_RELEASING"
    "is_held" --homes --from 13)

# The mass of the seeds, in shares that run beside each other.
if(NOT QVT_SANITIZE AND CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
    foreach(share RANGE 1 4)
        math(EXPR from "1 + (${share} - 1) * 2500")
        qvt_script_test(simulation_seeds_${share} COMMAND simulation --from ${from} --count 2500 LABELS slow)
    endforeach()
    qvt_script_test(simulation_homes_seeds COMMAND simulation --homes --from 400 --count 300 LABELS slow)
endif()
