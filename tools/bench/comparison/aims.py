"""The project's performance aims, and the table that says which of them are met."""
import dataclasses

from .figures import Ratio, print_table


@dataclasses.dataclass(frozen=True)
class Aim:
    measure: str
    bound: float
    lower_is_better: bool = False

    def is_met_by(self, ratio: float) -> bool:
        return ratio <= self.bound if self.lower_is_better else ratio >= self.bound


Results = dict[Aim, Ratio]

REQUESTS = Aim("Request and reply, 50 users of the JavaScript client: rate against Restate", 3)
ONE_WORKFLOW = Aim("One workflow of 200 steps: rate against Restate", 1.4)
MANY_WORKFLOWS = Aim("50 workflows of 20 steps: rate against Restate", 2)
STEP_GROWTH = Aim("CPU time of 1,000 steps against 100", 12, True)
FAN_OUT_GROWTH = Aim("CPU time of calls to 1,000 actors against 100", 15, True)
TABLE_ROW = Aim("Changing a row of a 1 GiB table: rate against changing 1 KiB of state", 0.9)
UPLOAD = Aim("Synced plaintext file upload: rate against nginx", 0.5)
DOWNLOAD = Aim("Synced plaintext file download: rate against nginx", 0.5)
ALL = (
    REQUESTS,
    ONE_WORKFLOW,
    MANY_WORKFLOWS,
    STEP_GROWTH,
    FAN_OUT_GROWTH,
    TABLE_ROW,
    UPLOAD,
    DOWNLOAD,
)


def row(aim: Aim, ratio: Ratio | None) -> dict[str, str]:
    cells = {"Measure": aim.measure, "Aim": f"at {'most' if aim.lower_is_better else 'least'} {aim.bound:.2f}"}
    if not ratio:
        return {**cells, "Ratio": "", "Min–max": "", "Result": "not measured"}
    result = "met" if aim.is_met_by(ratio.value) else "missed"
    return {**cells, "Ratio": str(ratio), "Min–max": ratio.spread_of_rounds(), "Result": result}


def report(results: Results) -> None:
    print("\n## aims")
    print_table([row(aim, results.get(aim)) for aim in ALL])
