"""Runs a daemon, and waits for the end of all processes that it has started."""

import contextlib
import os
import pathlib
import select
import subprocess
from collections.abc import Iterator, Sequence

END_SECONDS = 120


@contextlib.contextmanager
def daemon(command: Sequence[str | pathlib.Path], stdout: int = subprocess.DEVNULL) -> Iterator[subprocess.Popen[str]]:
    """Ends the daemon afterwards. Executors and agents can outlast it, and would write into a folder that is deleted."""
    # All descendants inherit this pipe, so it closes with the last of them.
    ended, held = os.pipe()
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=stdout, pass_fds=[held], text=True)
    os.close(held)
    try:
        yield process
    finally:
        process.terminate()
        process.wait()
        assert process.stdin
        process.stdin.close()
        have_ended, _, _ = select.select([ended], [], [], END_SECONDS)
        os.close(ended)
        if not have_ended:
            raise TimeoutError(f"a process of {command} still runs {END_SECONDS} s after its end")
