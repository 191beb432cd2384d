"""Calls with requests: session.mount("http://pricing/", qvt.requests.Adapter(service))"""

import contextlib
import functools
import urllib.parse
from collections.abc import Iterator
from typing import Any

import requests
import urllib3

from . import _errors
from ._attempts import REFUSED_STATUS, Attempts, Outcome, encode_actor
from ._local import PerProcess
from ._service import Service
from ._silos import Silos
from ._urllib3 import Pool, Unreached, make_pool

__all__ = ["Adapter", "NotRun"]

_DEFAULT_TIMEOUT_S = 30.0
_NO_RETRIES = urllib3.Retry(False)


class NotRun(_errors.NotRun, requests.ConnectionError):
    """No silo has begun the request. After a redirect, this says nothing about the earlier requests."""


class Adapter(requests.adapters.HTTPAdapter):
    """Sends each request to a silo of the service. It ignores proxies."""

    def __init__(self, service: Service) -> None:
        super().__init__()
        self._service = service
        self._silos = PerProcess(lambda: Silos(self._make_pool))

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self._service,)

    def close(self) -> None:
        for pool in self._silos.get().remove_all():
            pool.close()

    def send(
        self,
        request: requests.PreparedRequest,
        stream: bool = False,
        timeout: Any = None,
        verify: Any = True,
        cert: Any = None,
        proxies: Any = None,
    ) -> requests.Response:
        url = urllib.parse.urlsplit(request.url)
        timeouts = _read_timeout(timeout)
        headers = _headers_to_send(request, url, has_proxy=bool(proxies))
        attempts = Attempts(
            self._service,
            functools.partial(_not_run, request),
            method=request.method,
            actor=headers.get("qvt-actor", b""),
            has_key=bool(request.headers.get("Idempotency-Key")),
            is_streamed=not isinstance(request.body, bytes | bytearray | str | None),
            timeout_s=timeouts.read_timeout,
        )

        silos = self._silos.get()
        for pool in silos.remove_unused():
            pool.close()  # a response that is still being read keeps its connection

        # A connection that was checked with one `verify` or `cert` never serves a request with another.
        tls = None if url.scheme == "http" else (verify, tuple(cert) if isinstance(cert, list) else cert)
        while True:
            silo = silos.take((attempts.next_address(), tls))
            try:
                response = self.build_response(request, _send_once(silo.client, request, url, headers, timeouts))
                if response.status_code != REFUSED_STATUS:
                    return _receive_body(response, stream, attempts)
                response.close()
                attempts.note(b"refused")
            except Unreached as error:
                attempts.note(b"unreached", error)
            except (requests.ConnectionError, requests.Timeout, requests.exceptions.ChunkedEncodingError) as error:
                error.request = request
                attempts.note(_outcome_of(error), error)
            finally:
                silos.release(silo)

    def _make_pool(self, key: tuple[str, tuple[Any, Any] | None]) -> Pool:
        address, tls = key
        if tls is None:
            return make_pool(address, tls_name=None)

        pool = make_pool(address, tls_name=self._service.name)
        self.cert_verify(pool, "https:", *tls)
        return pool


def _not_run(request: requests.PreparedRequest, why: str) -> NotRun:
    error = NotRun(why)
    error.request = request
    return error


def _read_timeout(timeout: Any) -> urllib3.Timeout:
    """Returns the caller's read timeout, for both sending and reading. Connecting has a limit of its own."""
    if isinstance(timeout, tuple):
        _, timeout = timeout
    elif isinstance(timeout, urllib3.Timeout):
        started = timeout.clone()
        started.start_connect()
        timeout = started.read_timeout if isinstance(started.read_timeout, int | float) else None

    seconds = _DEFAULT_TIMEOUT_S if timeout is None else timeout
    return urllib3.Timeout(connect=seconds, read=seconds)


def _headers_to_send(request: requests.PreparedRequest, url: urllib.parse.SplitResult, has_proxy: bool) -> Any:
    headers: dict[str, str | bytes] = {"Host": url.netloc.rpartition("@")[2]}

    for name, value in request.headers.items():
        match name.lower():
            case "host":
                headers["Host"] = value
            case "qvt-actor":
                headers["qvt-actor"] = encode_actor(value)
            case "proxy-authorization" if has_proxy:
                pass  # requests adds the proxy's password when it follows a redirect
            case _:
                headers[name] = value
    return headers


def _send_once(
    pool: Pool,
    request: requests.PreparedRequest,
    url: urllib.parse.SplitResult,
    headers: dict[str, str | bytes],
    timeouts: urllib3.Timeout,
) -> urllib3.HTTPResponse:
    """Raises the errors that requests would raise."""
    try:
        return pool.urlopen(
            request.method,
            (url.path or "/") + (f"?{url.query}" if url.query else ""),
            body=request.body,
            headers=headers,
            chunked=request.body is not None and "Content-Length" not in request.headers,
            timeout=timeouts,
            retries=_NO_RETRIES,
            redirect=False,
            assert_same_host=False,
            preload_content=False,
            decode_content=False,
            enforce_content_length=True,
        )
    except urllib3.exceptions.ReadTimeoutError as error:
        raise requests.ReadTimeout(error) from error
    except urllib3.exceptions.SSLError as error:
        raise requests.exceptions.SSLError(error) from error
    except urllib3.exceptions.InvalidHeader as error:
        raise requests.exceptions.InvalidHeader(error, request=request) from error
    except urllib3.exceptions.HTTPError as error:
        raise requests.ConnectionError(error) from error


def _receive_body(response: requests.Response, stream: bool, attempts: Attempts) -> requests.Response:
    if stream:
        _report_read_errors(response.raw, attempts)
    else:
        response.content  # reads the body now, while the call can still be repeated
    return response


def _outcome_of(error: BaseException) -> Outcome:
    """requests and urllib3 pass the error that they wrap as the last argument."""
    if isinstance(error, TimeoutError | urllib3.exceptions.ReadTimeoutError):
        return b"timeout"
    if error.args and isinstance(error.args[-1], BaseException):
        return _outcome_of(error.args[-1])
    return b"lost"


def _report_read_errors(raw: urllib3.HTTPResponse, attempts: Attempts) -> None:
    """Each way to read a body passes through urllib3's `_error_catcher`."""
    catch_errors = raw._error_catcher

    @contextlib.contextmanager
    def catch_and_report_errors() -> Iterator[None]:
        try:
            with catch_errors():
                yield
        except urllib3.exceptions.DecodeError:
            raise
        except urllib3.exceptions.HTTPError as error:
            attempts.report(_outcome_of(error))
            raise

    raw._error_catcher = catch_and_report_errors
