"""The section `files`, which tools/bench/files measures. That command compares each download with the original."""
import json
import subprocess

from . import SOURCE, aims
from .figures import Ratio, median, print_table
from .plan import Plan
from .programs import install_client_packages

# The names under which tools/bench/files reports nginx, a plaintext transfer and a private transfer.
UPLOAD = ("nginx: PUT and sync", "send --file, privacy off", "send --file, privacy required")
DOWNLOAD = ("nginx: GET and sync", "inbox --save, privacy off", "inbox --save, privacy required")
TRANSFERS = {
    "upload, synced: PUT, `signet send --file`": UPLOAD,
    "download, synced: GET, `signet inbox --save`": DOWNLOAD,
    "download with curl, not synced": ("nginx: GET", "GET with a ticket", ""),
}


def prepare() -> None:
    install_client_packages()


def run(plan: Plan) -> aims.Results:
    command = [SOURCE / "tools/bench/files", plan.file_megabytes, "--rounds", plan.rounds, "--json"]
    rates = json.loads(subprocess.check_output(list(map(str, command))))

    def cell(name: str, nginx: str) -> str:
        return f"{median(rates[name])} ({Ratio(rates[name], rates[nginx])})" if name else ""

    print_table(
        [
            {
                f"Transfer of {plan.file_megabytes} MB": title,
                "nginx, MB/s": median(rates[nginx]),
                "Plaintext, MB/s": cell(plaintext, nginx),
                "Private, MB/s": cell(private, nginx),
            }
            for title, (nginx, plaintext, private) in TRANSFERS.items()
        ]
    )
    return {
        aim: Ratio(rates[plaintext], rates[nginx])
        for aim, (nginx, plaintext, _) in ((aims.UPLOAD, UPLOAD), (aims.DOWNLOAD, DOWNLOAD))
    }
