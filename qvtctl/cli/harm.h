/* What a command does about a change that would harm callers. The tracker decides what is harmful.
 *
 * A command calls harm_find and harm_confirm before its write, and harm_warn after it. */
#ifndef QVT_QVTCTL_CLI_HARM_H
#define QVT_QVTCTL_CLI_HARM_H

#include "qvtctl/cli/shell_line.h"
#include "protobuf-c/quark/version/v1/version_tracker.aliases.h"

/* A row for a table of flags. The struct of the options has a member `yes`. */
#define HARM_YES_FLAG(options)                                                                                         \
    {                                                                                                                  \
        "--yes", NULL, "make the change even if it harms callers, and do not ask", OPTION(BOOL, options, yes)          \
    }

/* For a command whose only option is --yes. The table also has the AUDIT_FLAGS. */
struct harm_options {
    protobuf_c_boolean yes;
};
extern const struct flag harm_audit_flags[];

struct harm_check {
    /* The command sets these. */
    struct session *session;
    bool yes; /* --yes */
    bool is_dry_run;

    harm_message **harms; /* the harms are in the session's memory */
    size_t count;
    bool lacks_answer; /* a call has got no answer, so the harms may be incomplete */
    qvt_error error;   /* with lacks_answer: why */
};

/* Adds the harms of a change, which is one of the messages that CheckChangeRequest takes. It prints nothing. If the
 * tracker refuses the call, this adds nothing. After a call without an answer, the check makes no further calls. */
void harm_find(struct harm_check *check, const ProtobufCMessage *change);

/* The same for a release of this service. */
void harm_find_of_release(struct harm_check *check, char *service);

/* Whether the command may not go on, because the check has got no answer, and the user has not given --yes. */
bool harm_needs_answer(const struct harm_check *check);

/* Returns EXIT_DONE if the command may go on. A harmful change needs --yes, or a yes from the person who has typed the
 * command. A check without an answer needs --yes, and otherwise fails as a write would. A refusal is reported. */
enum exit_code harm_confirm(const struct harm_check *check);

/* Finds, confirms and warns in one call, for a rollback or a rejection. That may be an emergency, so the command goes on
 * if the check gets no answer. */
enum exit_code harm_confirm_rollback(struct harm_check *check, const ProtobufCMessage *change);

/* For a dry run: reports the refusal that harm_confirm would give a script. It asks nobody. */
enum exit_code harm_predict(const struct harm_check *check);

/* Prints a warning for each harm. The last one also says how to undo the change, unless that line is empty, or this is a dry run. */
void harm_warn(const struct harm_check *check, const struct shell_line *undo);

/* The same for a change that no command can undo. `remedy` continues the last warning. */
void harm_warn_with_remedy(const struct harm_check *check, const char *remedy);

#endif
