"""Storage that hangs: a process that looks for a file there waits in the kernel, and SIGKILL does not end it.

It is a FUSE file system that leaves lookups unanswered. It ends with this process, which releases all who wait.
"""

import ctypes
import errno
import os
import struct
import threading

LOOKUP, FORGET, INIT, INTERRUPT, BATCH_FORGET = 1, 2, 26, 36, 42
PARALLEL_LOOKUPS = 1 << 18
REQUEST = struct.Struct("<IIQ24x")  # length, operation, number
ANSWER = struct.Struct("<IiQ")  # length, error, number


class HangingStorage:
    """Holds every process that looks for the file HOST.ANYTHING in `folder`, until its host is released."""

    def __init__(self, folder: str) -> None:
        os.makedirs(folder)
        self.device = os.open("/dev/fuse", os.O_RDWR)
        self.waiting: list[tuple[str, int]] = []
        self.released: set[str] = set()
        self.lock = threading.Lock()
        options = f"fd={self.device},rootmode=40755,user_id=0,group_id=0,allow_other"
        libc = ctypes.CDLL(None, use_errno=True)
        if libc.mount(b"hanging", folder.encode(), b"fuse", 0, options.encode()):
            raise OSError(ctypes.get_errno(), "cannot mount the storage that hangs")
        threading.Thread(target=self.serve, daemon=True).start()

    def hold(self, host: str) -> None:
        with self.lock:
            self.released.discard(host)

    def release(self, host: str) -> None:
        """Answers a host's lookups, also later ones."""
        with self.lock:
            self.released.add(host)
            for number in [number for asker, number in self.waiting if asker == host]:
                self.waiting.remove((host, number))
                self.answer(number, errno.ENOENT)

    def serve(self) -> None:
        while True:
            request = os.read(self.device, 1 << 17)
            _, operation, number = REQUEST.unpack_from(request)
            if operation == INIT:
                self.answer(number, 0, struct.pack("<IIIIHHI40x", 7, 31, 0, PARALLEL_LOOKUPS, 0, 0, 4096))
            elif operation == LOOKUP:
                host, dot, _ = request[REQUEST.size :].decode().partition(".")
                with self.lock:
                    if host in self.released or not dot:
                        self.answer(number, errno.ENOENT)
                    else:
                        self.waiting.append((host, number))
            elif operation not in (FORGET, INTERRUPT, BATCH_FORGET):
                self.answer(number, 0, struct.pack("<16xQ52xII20x", 1, 0o40755, 2))  # the attributes of the folder

    def answer(self, number: int, error: int, body: bytes = b"") -> None:
        os.write(self.device, ANSWER.pack(ANSWER.size + len(body), -error, number) + body)
