"""Implements the options of `crm_simulate` that regression cases need with the Python package.

`testbed/system/python-package all` runs Pacemaker's cases with it.
"""

import argparse
import sys
from pathlib import Path

from lockstep_engine import Cib, plan, simulate


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-x", dest="xml", type=Path, required=True)
    parser.add_argument("-t", dest="now")
    parser.add_argument("-S", dest="simulate", action="store_true")
    parser.add_argument("-s", dest="scores", action="store_true")
    parser.add_argument("-Q", dest="quiet", action="store_true")
    parser.add_argument("-G", dest="graph", type=Path)
    parser.add_argument("-D", dest="dot", type=Path)
    options = parser.parse_args()
    cib = Cib(options.xml.read_bytes())
    if options.graph:
        made = plan(cib, now=options.now)
        options.graph.write_text(made.to_xml())
        options.dot.write_text(made.to_dot())
    done = simulate(cib, now=options.now, scores=options.scores, quiet=options.quiet)
    for error in done.errors:
        print(error, file=sys.stderr)
    sys.stderr.flush()
    print(done.output, end="")
    sys.exit(not done.complete)


if __name__ == "__main__":
    main()
