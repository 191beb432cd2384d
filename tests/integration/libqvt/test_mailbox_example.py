#!/usr/bin/python3
"""The pool of threads in the header of the mailbox is C that compiles."""

import os
import subprocess
import unittest
from pathlib import Path

ROOT = Path(os.environ.get("QVT_SOURCE_DIR", Path(__file__).resolve().parents[3]))
INDENT = " *   "

# What the example leaves to its reader.
GIVEN = """
#include "qvt/qvt.h"
struct actor { qvt_actor *handle; qvt_mailbox *mailbox; qvt_deactivation *deactivation; };
extern qvt_activity *activity;
void actor_remove(struct actor *actor);
void refuse(void *message);
void run_queue_push(struct actor *actor);
struct actor *run_queue_pop(void);
void handle(struct actor *actor, void *message);
qvt_status save(struct actor *actor);
struct actor *actor_find(void *data, const char *actor_type, const char *actor_id);
"""


class Example(unittest.TestCase):
    def test_it_compiles(self):
        about = (ROOT / "client/include/qvt/mailbox.h").read_text().split("*/", 1)[0]
        example = "\n".join(line.removeprefix(INDENT) for line in about.splitlines() if line.startswith(INDENT))
        self.assertIn("qvt_mailbox_leave(", example)
        command = ["cc", "-std=c99", "-Wall", "-Werror", "-fsyntax-only", "-x", "c", "-"]
        command += [f"-I{ROOT / folder}" for folder in ("client/include", "common/base/include")]
        done = subprocess.run(command, input=GIVEN + example, capture_output=True, text=True)
        self.assertEqual((0, ""), (done.returncode, done.stderr))


if __name__ == "__main__":
    unittest.main(verbosity=2)
