/* What happens when a step of a test has broken an invariant. CMakeLists.txt says how the checks get into tests. */
#ifndef QVT_TESTS_INVARIANTS_REPORT_H
#define QVT_TESTS_INVARIANTS_REPORT_H

typedef void (*invariants_on_broken)(void *data, const char *invariant);

/* Sets the listener of the process. NULL: there is none. */
void invariants_listen(invariants_on_broken on_broken, void *data);

/* Takes the result of a check, and does nothing if it is NULL. Without a listener, it prints the broken invariant and
 * aborts. */
void invariants_report(const char *broken);

#endif
