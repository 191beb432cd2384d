"""Calls services through qvt, and counts served requests for its guard.

A caller makes a Service, and passes it to qvt.requests, qvt.httpx or qvt.grpc.
A server uses wsgi, asgi or qvt.grpc.Counter.
"""

from ._asgi import asgi
from ._errors import NotRun, SetupError
from ._service import Service
from ._wsgi import wsgi

__all__ = ["NotRun", "Service", "SetupError", "asgi", "wsgi"]
