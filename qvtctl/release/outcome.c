#include "qvtctl/release/outcome.h"

/* docs/reference/release.md promises these codes. */
enum exit_code outcome_to_exit_code(enum outcome outcome)
{
    switch (outcome) {
    case OUTCOME_OK: return EXIT_DONE;
    case OUTCOME_FROZEN: return EXIT_FROZEN;
    case OUTCOME_ROLLED_BACK: return EXIT_ROLLED_BACK;
    case OUTCOME_REPLACED: return EXIT_REPLACED;
    case OUTCOME_TIMED_OUT: return EXIT_TIME_OVER;
    case OUTCOME_BAD_USAGE: return EXIT_USAGE;
    case OUTCOME_NOT_FOUND: return EXIT_NOT_FOUND;
    case OUTCOME_UNREACHABLE: return EXIT_UNREACHABLE;
    case OUTCOME_FAILED: return EXIT_REFUSED;
    }
    return EXIT_REFUSED;
}

enum outcome outcome_of_reported_error(enum exit_code code)
{
    switch (code) {
    case EXIT_USAGE: return OUTCOME_BAD_USAGE;
    case EXIT_NOT_FOUND: return OUTCOME_NOT_FOUND;
    case EXIT_UNREACHABLE: return OUTCOME_UNREACHABLE;
    case EXIT_TIME_OVER: return OUTCOME_TIMED_OUT;
    default: return OUTCOME_FAILED;
    }
}
