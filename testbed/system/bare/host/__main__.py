"""The program `bare`, which the derived pages call on the hosts."""

import os
import sys

import forms
import record
import services
import trial

match sys.argv[1:]:
    case ["short", kind, *words]:
        forms.create_short(kind, words)
    case ["xml", kind, *words]:
        forms.create_xml(kind, words)
    case ["fence", machine, *words]:
        record.allow_fencing(machine)
        os.execvp("lockstep", ["lockstep", "node", "fence", machine, *words])
    case ["install"]:
        record.install_watcher()
    case ["watch"]:
        record.watch()
    case ["end", thing]:
        services.crash(thing)
    case [fault, resource] if fault in trial.FAULTS:
        trial.run(fault, resource)
    case _:
        sys.exit(f"bare: unknown arguments {sys.argv[1:]}")
