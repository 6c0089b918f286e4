"""Sends requests to the Unix socket of a controller, where the sender has the rights of its user."""

import http.client
import os
import socket
import urllib.request
from pathlib import Path


def socket_of(address: str) -> Path | None:
    """The socket of the controller with this address, as in node/daemon/src/api/socket.rs. A release of 0.1 has none."""
    name = "api.sock" if address == "127.0.0.1:4747" else f"api-{address.replace(':', '-')}.sock"
    folders = ["/run/lockstep", f"/run/user/{os.geteuid()}/lockstep", f"/tmp/lockstep-{os.geteuid()}"]
    return next((Path(folder, name) for folder in folders if Path(folder, name).exists()), None)


class _Connection(http.client.HTTPConnection):
    def connect(self) -> None:
        path = socket_of(f"{self.host}:{self.port}")
        if path is None:
            super().connect()
            return
        # With a time limit, a full queue would be an error.
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(str(path))
        self.sock.settimeout(self.timeout)


class _Handler(urllib.request.HTTPHandler):
    def http_open(self, req: urllib.request.Request) -> http.client.HTTPResponse:
        return self.do_open(_Connection, req)


def urlopen(
    request: str | urllib.request.Request, data: bytes | None = None, *, timeout: float
) -> http.client.HTTPResponse:
    """Like the function of `urllib`, for the address of a controller's API."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), _Handler)
    answer: http.client.HTTPResponse = opener.open(request, data, timeout)
    return answer
