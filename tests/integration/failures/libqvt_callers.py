"""Callers that pick their silos with libqvt, and follow docs/actors/caller.md. libqvt_silo.c has the protocol."""

import itertools
import socket
import threading
import time
from collections import namedtuple
from dataclasses import KW_ONLY, dataclass, field

from calls import Call, Evidence, Result
from scene import Moment
from table import Habit

ATTEMPTS_MAX = 20
ATTEMPT_PAUSE_S = 0.05
CANCEL_AFTER_S = 0.1

# A thread makes up for a delay of up to this time, so that a busy machine hardly lowers its rate.
CATCH_UP_S = 0.2

Silo = namedtuple("Silo", "id port incarnation")


@dataclass(frozen=True)
class Callers:
    """Processes that all behave alike. Each has its own client of libqvt."""

    count: int = 1
    _: KW_ONLY
    threads: int = 1  # of each process
    rate: float = 20  # calls a second of all threads together, if each answer comes at once
    wait_s: float = 0.3  # for an answer
    is_cut_off: bool = False  # the network loses all their calls, but they reach the tracker
    loses_every: int | None = None  # the network loses exactly one in so many calls of each thread

    requests: dict = field(default_factory=dict)  # the share of each request or Habit; the rest is "browse all"
    carts: int = 1000  # each thread calls these actors in turn
    has_stuck_cart: bool = False  # no silo answers the first cart
    cart_on: str = ""  # they call only one cart, which this build has answered
    vault_share: float = 0  # of the calls; Vault is a second actor type
    vaults: int = 1000

    begin: Moment | None = None  # None: before the warm-up
    end: Moment | None = None
    calls_max: int | None = None  # of each thread

    @property
    def pause_s(self):
        return self.count * self.threads / self.rate


class Picker:
    """A process of libqvt_picker.c. Several threads may share it."""

    def __init__(self, process):
        self.process, self.lock = process, threading.Lock()

    def pick(self, actor_type, actor):
        """Returns a Silo, or None."""
        with self.lock:
            self.send(f"{actor_type} {actor}")
            line = self.process.stdout.readline()
        return Silo(*line.split()) if line.strip() else None

    def note_silence(self, silo):
        with self.lock:
            self.send(f"silent {silo.incarnation}")

    def send(self, line):
        self.process.stdin.write(f"{line}\n")
        self.process.stdin.flush()


def type_of(actor):
    return "Vault" if actor.startswith("vault") else "Cart"


class CallerThread:
    def __init__(self, row, plan, picker, chance):
        self.row, self.plan, self.picker, self.chance = row, plan, picker, chance
        self.attempts = 0

    def run(self):
        if not self.row.wait_for(self.plan.begin):
            return

        due = time.monotonic()
        for cart in itertools.islice(itertools.cycle(self.list_carts()), self.plan.calls_max):
            self.act(cart)

            now = time.monotonic()
            due = max(due, now - CATCH_UP_S) + self.plan.pause_s
            if not self.row.pause(due - now) or (self.plan.end and self.row.has_come(self.plan.end)):
                return

    def list_carts(self):
        if self.plan.cart_on:
            answers = filter(Evidence(Result.ANSWERED, silo=self.plan.cart_on).matches, reversed(self.row.calls))
            return [next(answers).actor]

        first = self.chance.randrange(self.plan.carts)
        return [f"cart-{(first + number) % self.plan.carts}" for number in range(self.plan.carts)]

    def choose_request(self, cart):
        if self.plan.is_cut_off:
            return "browse cut-off"
        if self.plan.has_stuck_cart and cart == "cart-0":
            return "browse stuck"

        shares = self.plan.requests | {"browse all": 1 - sum(self.plan.requests.values())}
        return self.chance.choices(list(shares), shares.values())[0]

    def act(self, cart):
        actor = cart
        if self.chance.random() < self.plan.vault_share:
            actor = f"vault-{self.chance.randrange(self.plan.vaults)}"

        match self.choose_request(actor):
            case Habit.CANCEL:
                self.cancel(actor, "search slow\n")
            case Habit.BROKEN_UPLOAD:
                self.cancel(actor, "search ea")
            case Habit.RETRY:
                self.call(actor, "search busy", on_error=Result.REPEATED)
                self.call(actor, "search easy")
            case request:
                self.call(actor, request)

    def cancel(self, actor, text):
        silo = self.picker.pick(type_of(actor), actor)
        with self.send(silo, actor, text):
            time.sleep(CANCEL_AFTER_S)
        self.row.calls.append(Call(text.strip(), Result.CANCELLED, silo.id, actor))

    def call(self, actor, request, on_error=Result.FAILED):
        """Repeats only an attempt that was refused, because any other attempt may have had its effect."""
        for _ in range(ATTEMPTS_MAX):
            if silo := self.picker.pick(type_of(actor), actor):
                try:
                    self.row.calls.append(Call(request, self.attempt(silo, actor, request, on_error), silo.id, actor))
                    return
                except ConnectionRefusedError:
                    self.picker.note_silence(silo)
                    self.row.calls.append(Call(request, Result.REPEATED, silo.id, actor))
            time.sleep(ATTEMPT_PAUSE_S)

        self.row.calls.append(Call(request, Result.FAILED, actor=actor))

    def is_lost_by_network(self):
        if self.plan.loses_every:
            return self.attempts % self.plan.loses_every == 0
        return self.plan.is_cut_off or self.chance.random() < self.row.scene.noise

    def attempt(self, silo, actor, request, on_error):
        self.attempts += 1
        if self.is_lost_by_network():
            time.sleep(self.plan.wait_s)
            self.picker.note_silence(silo)
            return Result.LOST_BY_NETWORK

        answer = self.ask(silo, actor, request)
        if not answer.endswith(b"\n"):
            self.picker.note_silence(silo)
            return Result.FAILED
        return Result.ANSWERED if answer == b"ok\n" else on_error

    def ask(self, silo, actor, request):
        try:
            with self.send(silo, actor, f"{request}\n") as link, link.makefile("rb") as lines:
                return lines.readline()
        except (TimeoutError, ConnectionResetError, BrokenPipeError):
            return b""

    def send(self, silo, actor, text):
        """Returns the connection."""
        link = socket.create_connection(("127.0.0.1", silo.port), self.plan.wait_s)
        link.sendall(f"{type_of(actor)} {actor} {text}".encode())
        return link
