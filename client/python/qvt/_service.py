"""What a program needs of a service, and the fixed addresses in QVT_FIXED."""

import os
import re
from collections.abc import Mapping

from . import _qvtctl
from ._connection import LINE_MAX_BYTES, join_fields
from ._errors import SetupError

_FIXED_ENTRY = re.compile(r"(?P<name>[^=\s]+)=(?P<address>([\w.-]+|\[[0-9a-fA-F:.]+\]):(?P<port>[0-9]{1,5}))")


class Service:
    """What the program needs of a service or of an actor type. Make it at the start, so that releases know the need.

    `labels` is like {"tier": "gold", "gpu": None}, where None accepts any value. `zone` is the preferred zone.
    """

    def __init__(
        self,
        name: str,
        version: str = "",
        *,
        mode: str | None = None,
        labels: Mapping[str, str | None] = {},
        zone: str = "",
    ) -> None:
        self._fields = join_fields(
            _encode("name", name),
            _encode("version", version),
            _encode("mode", "" if mode is None else mode),
            _encode_labels(labels),
            _encode("zone", zone),
        )
        self._fixed_address = _read_fixed_addresses().get(name)
        self.name = name

        need = b"need\t%s\n" % self._fields
        if len(need) > LINE_MAX_BYTES:
            raise SetupError(f"the arguments of a Service must have less than {LINE_MAX_BYTES} bytes together")
        if self._fixed_address is None:
            _qvtctl.declare(need)


def _encode(what: str, text: object) -> bytes:
    if not isinstance(text, str):
        raise SetupError(f"{what} must be a str, not {type(text).__name__}")
    try:
        return text.encode()
    except UnicodeError:
        raise SetupError(f"{what} is not valid Unicode: {text!r}") from None


def _encode_labels(labels: object) -> bytes:
    if not isinstance(labels, Mapping):
        raise SetupError(f'labels must be a dict like {{"tier": "gold", "gpu": None}}, not {type(labels).__name__}')
    return b",".join(_encode_label(key, value) for key, value in labels.items())


def _encode_label(key: object, value: object) -> bytes:
    """Refuses what would change its meaning in a list like gpu,tier=gold."""
    label = _encode("the key of a label", key)
    if not label or b"=" in label:
        raise SetupError(f"the key of a label must not be empty or contain '=': {key!r}")

    if value is not None:
        label += b"=" + _encode(f"the value of the label {key!r}", value)
    if b"," in label:
        raise SetupError(f"a label must not contain a comma: {label.decode()!r}")
    return label


def _read_fixed_addresses() -> dict[str, str]:
    text = os.environ.get("QVT_FIXED", "").strip()
    addresses: dict[str, str] = {}

    for number, entry in enumerate(text.split(",") if text else (), start=1):
        found = _FIXED_ENTRY.fullmatch(entry.strip())
        if found is None or not 0 < int(found["port"]) < 65536:
            # The error does not show the entry, because a URL may hold a password.
            raise SetupError(f"entry {number} of QVT_FIXED is not SERVICE=HOST:PORT, as in pricing=localhost:8080")
        if found["name"] in addresses:
            raise SetupError(f"QVT_FIXED names {found['name']!r} twice")
        addresses[found["name"]] = found["address"]
    return addresses
