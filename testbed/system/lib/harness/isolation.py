"""Runs a script in namespaces of its own, so that no host, mount or link outlives the script's caller."""

import ctypes
import json
import os
import signal
import subprocess
import sys
from typing import Any

PR_SET_PDEATHSIG = 1


def start_isolated(script: str, task: dict[str, Any], **popen_options: Any) -> subprocess.Popen[Any]:
    """Starts the Python script with the arguments `inside` and the task as JSON. The script dies with this process."""
    unshare = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "--"]
    command = [*unshare, sys.executable, os.path.abspath(script), "inside", json.dumps(task)]
    return subprocess.Popen(command, preexec_fn=_die_with_parent, **popen_options)


def _die_with_parent() -> None:
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
