/* Checks the invariants of the needed builds after each call that may judge a service. */
#include "server/control/callers/invariants.h"
#include "tests/invariants/report.h"

/* The linker's --wrap gives these names. */
struct build_need __real_needs_of_build(struct needs *needs, const struct mirror_service *service, uint64_t winner,
                                        uint64_t key);
struct build_need __wrap_needs_of_build(struct needs *needs, const struct mirror_service *service, uint64_t winner,
                                        uint64_t key);
const struct needing_callers *__real_needs_list_callers(struct needs *needs, const struct mirror_service *service,
                                                        uint64_t key);
const struct needing_callers *__wrap_needs_list_callers(struct needs *needs, const struct mirror_service *service,
                                                        uint64_t key);
bool __real_needs_caller_remains(struct needs *needs, const struct mirror_service *service,
                                 const struct demand_caller *caller);
bool __wrap_needs_caller_remains(struct needs *needs, const struct mirror_service *service,
                                 const struct demand_caller *caller);
bool __real_needs_caller_is_present(struct needs *needs, const struct mirror_service *service,
                                    const struct demand_caller *caller);
bool __wrap_needs_caller_is_present(struct needs *needs, const struct mirror_service *service,
                                    const struct demand_caller *caller);

struct build_need __wrap_needs_of_build(struct needs *needs, const struct mirror_service *service, uint64_t winner,
                                        uint64_t key)
{
    const struct build_need need = __real_needs_of_build(needs, service, winner, key);
    invariants_report(needs_check_invariants(needs));
    return need;
}

const struct needing_callers *__wrap_needs_list_callers(struct needs *needs, const struct mirror_service *service,
                                                        uint64_t key)
{
    const struct needing_callers *callers = __real_needs_list_callers(needs, service, key);
    invariants_report(needs_check_invariants(needs));
    return callers;
}

bool __wrap_needs_caller_remains(struct needs *needs, const struct mirror_service *service,
                                 const struct demand_caller *caller)
{
    const bool remains = __real_needs_caller_remains(needs, service, caller);
    invariants_report(needs_check_invariants(needs));
    return remains;
}

bool __wrap_needs_caller_is_present(struct needs *needs, const struct mirror_service *service,
                                    const struct demand_caller *caller)
{
    const bool is_present = __real_needs_caller_is_present(needs, service, caller);
    invariants_report(needs_check_invariants(needs));
    return is_present;
}
