"""The releases of the bench. docs/reference/performance-guard.md describes each fault."""

from dataclasses import dataclass

from django_admin import Django
from gitea import Gitea
from program import Program
from tomcat import Tomcat
from vite import Vite, ViteWithOldAssets, ViteWithoutTls


@dataclass(frozen=True)
class Scene:
    name: str
    program: type[Program]
    fault: str | None
    pinned: bool
    has_trial: bool = False
    has_visitors: bool = True
    is_detectable: bool = True  # False if the fault looks like a success to a proxy


def good(program: type[Program], count: int, pinned: bool) -> list[Scene]:
    suffix = "-pinned" if pinned else ""
    return [Scene(f"{program.name}-good-{number}{suffix}", program, None, pinned) for number in range(1, count + 1)]


def bad(program: type[Program], faults: list[str], pinned: bool) -> list[Scene]:
    suffix = "-pinned" if pinned else ""
    return [Scene(f"{program.name}-{fault}{suffix}", program, fault, pinned) for fault in faults]


def trials(program: type[Program], faults: list[str]) -> list[Scene]:
    """Returns a good release without visitors, and each bad one with and without visitors."""
    prefix = f"trial-{program.name}"
    scenes = [Scene(f"{prefix}-good", program, None, pinned=False, has_trial=True, has_visitors=False)]
    for fault in faults:
        scenes.append(Scene(f"{prefix}-{fault}", program, fault, pinned=False, has_trial=True, has_visitors=False))
        scenes.append(Scene(f"{prefix}-{fault}-visited", program, fault, pinned=False, has_trial=True))
    return scenes


# The trials come first, so that the long scenes do not distort their times. Of the others, those that take longest come
# first. Gitea needs the most processor time, so some of its scenes come last.
SCENES = [
    *trials(Tomcat, ["redirect-loop", "host-refused", "login-fails"]),
    *trials(Django, ["no-assets", "redirect-loop", "host-refused", "login-fails"]),
    *trials(Gitea, ["no-assets", "redirect-loop", "login-fails"]),
    *trials(Vite, ["no-script"]),
    *bad(Django, ["save-fails", "login-fails"], pinned=True),
    *bad(Gitea, ["git-refused"], pinned=True),
    *good(Django, 1, pinned=True),
    *good(Gitea, 2, pinned=True),
    *good(Gitea, 3, pinned=False),
    *good(Tomcat, 10, pinned=True),
    *good(Django, 4, pinned=False),
    *good(Vite, 1, pinned=True),
    *good(Vite, 2, pinned=False),
    *good(ViteWithOldAssets, 1, pinned=False),
    *good(ViteWithoutTls, 1, pinned=False),
    *bad(Vite, ["no-script", "no-chunks", "no-api"], pinned=False),
    *bad(Tomcat, ["no-taglib", "no-work-folder", "no-listener"], pinned=True),
    *bad(Django, ["login-fails", "save-fails", "no-manifest"], pinned=False),
    *bad(Gitea, ["git-refused", "no-assets"], pinned=False),
    Scene("gitea-old-template", Gitea, "old-template", pinned=False, is_detectable=False),
]
