"""What the source tree says about the formats that a release freezes."""
import hashlib
import re

from tests.system.released.installation import SOURCE, Json

FORMAT_NUMBERS = {
    "oldest readable store": ("storage/tables/rows.hpp", r"format_oldest = (\d+)"),
    "Raft configuration": ("storage/raft/types.cpp", r"encoding_version = (\d+)"),
    "backup": ("storage/backup/backup_archive.cpp", r'"signet-backup-(\d+)'),
    "backup in a bucket": ("storage/backup/bucket_manifest.cpp", r'"signet-bucket-(\d+)'),
    "blocks in a segment of a file in a bucket": ("storage/file_bucket/object_format.hpp", r"segment_blocks = (\d+)"),
    "erasure list": ("storage/backup/erasure_list.cpp", r'"signet-erasures-(\d+)'),
    "bot directory": ("actors/bots/sandbox/program_archive.hpp", r'"signet bot directory (\d+)'),
    "seed file": ("messages/envelope/keys.cpp", r'"signet-seed-v(\d+) "'),
    "key file": ("messages/envelope/operator_key.cpp", r'"signet-key-v(\d+)'),
    "key lock": ("messages/envelope/operator_key.cpp", r'"signet-lock-v(\d+)"'),
    "identity home": ("clients/cpp/home.cpp", r"is not in format (\d+)"),
    "JavaScript store": ("clients/javascript/src/store-format.js", r"[fF]ormat = '?(\d+)"),
    "gateway store": ("gateway/store/store.cpp", r'\bversion = "(\d+)"'),
    "gateway account": ("gateway/accounts/settings.hpp", r"\bformat = (\d+)"),
    "gateway backup": ("storage/backup/encrypted_document.cpp", r'"-v(\d+)'),
}


def read_numbers(file: str, pattern: str) -> list[int]:
    if not (found := re.findall(pattern, (SOURCE / file).read_text())):
        raise LookupError(f"{file} no longer matches {pattern}; update {__file__}")
    return [int(each) for each in found]


def format_numbers() -> dict[str, list[int]]:
    return {name: read_numbers(*place) for name, place in FORMAT_NUMBERS.items()}


def feature_level() -> int:
    return read_numbers("messages/entries/entries.hpp", r"level_newest = (\d+)")[0]


def store_format() -> int:
    return read_numbers("storage/tables/rows.hpp", r"format_version = (\d+)")[0]


def entry_kinds() -> dict[str, int]:
    """The feature level of each."""
    rows = re.findall(r"^  X\((\w+), \w+, \S+, (\d+),", (SOURCE / "messages/entries/entry_kinds.hpp").read_text(), re.M)
    return {kind: int(level) for kind, level in rows}


def replicated_format() -> Json:
    """What cannot change without a new feature level. The digest of the schema ignores comments and white space."""
    schema = re.sub(r"#.*|\s", "", (SOURCE / "messages/schema/log_entry.capnp").read_text())
    headers = "".join(each.read_text() for each in SOURCE.glob("storage/tables/*.hpp"))
    return {
        "log_entry.capnp": hashlib.sha256(schema.encode()).hexdigest(),
        "tables": " ".join(sorted(re.findall(r'ref\{\d+, "(\w+)", table_scope::replicated', headers))),
    }
