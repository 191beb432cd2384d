"""The releases of the bench. docs/reference/performance.md names the public bug report of each fault."""

from dataclasses import dataclass

from django_admin import Django
from gitea import Gitea
from program import Program
from tomcat import Tomcat


@dataclass(frozen=True)
class Scene:
    name: str
    program: type[Program]
    fault: str | None
    pinned: bool


def good(program: type[Program], count: int, pinned: bool) -> list[Scene]:
    suffix = "-pinned" if pinned else ""
    return [Scene(f"{program.name}-good-{number}{suffix}", program, None, pinned) for number in range(1, count + 1)]


def bad(program: type[Program], faults: list[str], pinned: bool) -> list[Scene]:
    suffix = "-pinned" if pinned else ""
    return [Scene(f"{program.name}-{fault}{suffix}", program, fault, pinned) for fault in faults]


# The scenes that take longest come first. Gitea needs the most processor time, so some of its scenes come last.
SCENES = [
    *bad(Django, ["save-fails", "login-fails"], pinned=True),
    *bad(Gitea, ["git-refused"], pinned=True),
    *good(Django, 1, pinned=True),
    *good(Gitea, 2, pinned=True),
    *good(Gitea, 3, pinned=False),
    *good(Tomcat, 10, pinned=True),
    *good(Django, 4, pinned=False),
    *bad(Tomcat, ["no-taglib", "no-work-folder", "no-listener"], pinned=True),
    *bad(Django, ["login-fails", "save-fails", "no-manifest"], pinned=False),
    *bad(Gitea, ["git-refused", "no-assets", "old-template"], pinned=False),
]
