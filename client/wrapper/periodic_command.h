/* A shell command that the wrapper runs again and again, one run at a time, such as --check. */
#ifndef QVT_CLIENT_WRAPPER_PERIODIC_COMMAND_H
#define QVT_CLIENT_WRAPPER_PERIODIC_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "client/wrapper/process.h"

enum { CHORE_OUTPUT_MAX = 200 };

/* Set the members before `process`, and leave the others zero. */
struct chore {
    const char *flag;         /* for the log */
    char *command;            /* NULL: there is nothing to run */
    uint32_t pause_ms;        /* from the end of a run to the next one */
    uint32_t timeout_ms;      /* a run that takes longer is killed, and has failed */
    bool shows_errors;        /* its stderr is that of the wrapper, and not a part of the output */
    const char *arguments[2]; /* $1 and $2; may be NULL */
    int input;                /* its stdin; 0: none */
    int result;               /* its stdout; 0: that is a part of the output */
    struct process process;
    int pipe;       /* while it runs: where the output comes from; -1: the output has ended */
    int64_t due_ms; /* the timeout of the run, or else the start of the next one */
    bool is_wanted;
    bool has_exited;
    int exit_code;
    char output[CHORE_OUTPUT_MAX + 1]; /* the beginning of it */
    size_t output_len;
    char fault[100];     /* why the last run failed */
    bool has_complained; /* since the last good run */
};

enum chore_result { CHORE_NO_NEWS, CHORE_PASSED, CHORE_FAILED };

/* Starts a run if one is wanted and due, reads its output, and says how it has ended. Kills a run that is no longer wanted. */
enum chore_result chore_advance(struct chore *chore, bool is_wanted, int64_t now_ms);

/* A child of the wrapper has ended, which may be the chore's. */
void chore_note_exit(struct chore *chore, pid_t pid, int exit_code);

/* chore_advance has work when this descriptor is readable, or at this moment. -1 and INT64_MAX: never. */
int chore_descriptor(const struct chore *chore);
int64_t chore_due_ms(const struct chore *chore);

/* Logs the fault and the output, unless it has done so since has_complained was last cleared. */
void chore_complain(struct chore *chore, const char *fault);

#endif
