"""One user's connection to the proxy, for each protocol.

`call` returns whether a whole good answer came within `wait_s`. If the time is over, the client gives up as its protocol does.
With `breaks_off`, the client sends the body as the start of a longer one, and never sends the rest.
An HTTP client keeps the body of its last answer in `last_body`.
"""

import http.client
import socket
import ssl
import threading
import time

import grpc
import h2.connection
import h2.errors
import h2.events
import h2.exceptions

from imports import harness

# The proxy closes an idle connection after a while. A browser notices that, but Http2Client reads only during a call.
IDLE_MAX_S = 45


def destination_of(name):
    if name == "page":
        return "document"
    return "script" if name.endswith(".js") else "empty"


def browser_headers(user, name, body, breaks_off):
    headers = {"cookie": f"visitor={user}", "user-agent": "Mozilla/5.0", "sec-fetch-site": "same-origin",
               "sec-fetch-dest": destination_of(name)}
    if body:
        headers["content-length"] = str(2 * len(body) if breaks_off else len(body))
    return headers


class Http1Client:
    def __init__(self, port, user):
        self.user = user
        self.connection = http.client.HTTPConnection("127.0.0.1", port)
        self.last_body = b""

    def call(self, name, wait_s=harness.PATIENCE_S, body=None, breaks_off=False):
        headers = browser_headers(self.user, name, body, breaks_off)
        try:
            self.connection.request("POST" if body else "GET", f"/{name}", body, headers)
            self.connection.sock.settimeout(wait_s)
            answer = self.connection.getresponse()
            self.last_body = answer.read()
            return answer.status == 200
        except (OSError, http.client.HTTPException):
            self.close()
            return False

    def close(self):
        self.connection.close()


class Http2Client:
    """Like a browser, it resets the stream of a call that it gives up, and keeps the connection."""

    def __init__(self, port, user, authority):
        self.port, self.user = port, user
        self.tls = ssl.create_default_context(cafile=authority)
        self.tls.set_alpn_protocols(["h2"])
        self.socket, self.last_body = None, b""
        self.last_request_at = time.monotonic()

    def connect(self):
        self.socket = self.tls.wrap_socket(socket.create_connection(("127.0.0.1", self.port)), server_hostname="127.0.0.1")
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.session = h2.connection.H2Connection()
        self.session.initiate_connection()

    def send_request(self, name, body, breaks_off=False):
        if time.monotonic() - self.last_request_at > IDLE_MAX_S:
            self.close()
        self.last_request_at = time.monotonic()

        if self.socket is None:
            self.connect()
        self.socket.settimeout(harness.PATIENCE_S)

        stream = self.session.get_next_available_stream_id()
        start = {":method": "POST" if body else "GET", ":scheme": "https", ":authority": "shop", ":path": f"/{name}"}
        self.session.send_headers(stream, (start | browser_headers(self.user, name, body, breaks_off)).items(), not body)
        self.send_body(stream, body, breaks_off)
        self.socket.sendall(self.session.data_to_send())
        return stream

    def call(self, name, wait_s=harness.PATIENCE_S, body=None, breaks_off=False):
        try:
            stream = self.send_request(name, body, breaks_off)
            self.socket.settimeout(wait_s)
            return self.read_answer(stream)
        except TimeoutError:
            self.session.reset_stream(stream, h2.errors.ErrorCodes.CANCEL)
            self.socket.sendall(self.session.data_to_send())
        except (OSError, h2.exceptions.ProtocolError):
            self.close()
        return False

    def leave(self, name, wait_s, body):
        """Closes the connection while the call is open."""
        self.send_request(name, body)
        time.sleep(wait_s)
        self.close()
        return False

    def exchange(self):
        """Sends what is due, and returns the next events."""
        self.socket.sendall(self.session.data_to_send())
        data = self.socket.recv(65536)
        if not data:
            raise ConnectionResetError
        return self.session.receive_data(data)

    def send_body(self, stream, body, breaks_off):
        while body:
            room = min(self.session.local_flow_control_window(stream), self.session.max_outbound_frame_size)
            if room == 0:
                self.exchange()
            else:
                self.session.send_data(stream, body[:room], end_stream=len(body) <= room and not breaks_off)
                body = body[room:]

    def read_answer(self, stream):
        status, self.last_body = None, b""
        while True:
            for event in self.exchange():
                if getattr(event, "stream_id", None) != stream:
                    continue
                match event:
                    case h2.events.ResponseReceived():
                        status = dict(event.headers)[b":status"]
                    case h2.events.DataReceived():
                        self.last_body += event.data
                    case h2.events.StreamEnded():
                        return status == b"200"
                    case h2.events.StreamReset():
                        return False

    def close(self):
        if self.socket is not None:
            self.socket.close()
            self.socket = None


class GrpcClient:
    def __init__(self, port, user):
        self.channel = grpc.insecure_channel(f"127.0.0.1:{port}", [("grpc.enable_http_proxy", 0)])
        self.user, self.metadata = user, [("qvt-actor", user)]

    def call(self, name, wait_s=harness.PATIENCE_S, body=None, breaks_off=False):
        if breaks_off:
            return self.break_off(name, wait_s, body)

        try:
            self.channel.unary_unary(f"/Shop/{name}")(body or b"", wait_s, self.metadata)
            return True
        except grpc.RpcError:
            return False

    def cancel(self, name, wait_s, body):
        """Cancels a call long before its deadline. Returns whether the call had ended."""
        call = self.begin(name, body)
        time.sleep(wait_s)
        return not call.cancel()

    def begin(self, name, body):
        return self.channel.unary_unary(f"/Shop/{name}").future(body, harness.PATIENCE_S, self.metadata)

    def hedge(self, name, wait_s, first_body, second_body):
        """Makes a second call while the first is open, and then cancels the first. Returns whether the first had ended."""
        first = self.begin(name, first_body)
        time.sleep(wait_s)
        self.call(name, body=second_body)
        return not first.cancel()

    def break_off(self, name, wait_s, body):
        has_ended = threading.Event()

        def parts():
            yield body
            has_ended.wait()

        call = self.channel.stream_unary(f"/Shop/{name}").future(parts(), metadata=self.metadata)
        call.add_done_callback(lambda _: has_ended.set())
        has_ended.wait(wait_s)
        call.cancel()
        return call.code() == grpc.StatusCode.OK

    def close(self):
        self.channel.close()
