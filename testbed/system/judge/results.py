"""The result of one story under one manager, and its file."""

import json
from dataclasses import asdict, dataclass
from enum import StrEnum
from pathlib import Path


class Verdict(StrEnum):
    """docs/internals/judge.md defines them."""

    TWICE = "TWICE"
    LOST = "LOST"
    ONCE = "ONCE"
    UNEQUAL = "UNEQUAL"
    NOT_BACK = "NOT-BACK"
    NEEDLESS_FENCING = "NEEDLESS-FENCING"
    FENCED_AGAIN = "FENCED-AGAIN"
    UNTRUE = "UNTRUE"


ONLY_FOR_DATABASE = (Verdict.ONCE, Verdict.UNEQUAL, Verdict.FENCED_AGAIN)


@dataclass
class Result:
    story: str
    # The subjects of each verdict, and what was seen of them.
    verdicts: dict[Verdict, dict[str, str]]
    fencings: int
    # In seconds, by service.
    outages: dict[str, float]
    is_whole: bool
    load: float

    def outage(self) -> float:
        return sum(self.outages.values())

    def summary(self) -> str:
        verdicts = json.dumps(self.verdicts) if self.verdicts else "no verdict"
        return f"{verdicts}; fencings: {self.fencings}; outage: {self.outage():.1f} s; load: {self.load:.1f}"

    def write(self, folder: Path) -> None:
        (folder / "result.json").write_text(json.dumps(asdict(self), indent=1))

    @staticmethod
    def read(folder: Path) -> "Result | None":
        path = folder / "result.json"
        return Result(**json.loads(path.read_text())) if path.exists() else None
