"""What must hold of the bucket and the caches after every round, once the cluster is quiet."""
from .environment import Environment
from .model import Finding


def files_by_object(env: Environment, objects: set[str]) -> dict[str, str]:
    """The name of an object ends with the index of the log entry that names its file, unless that has been pruned."""
    known: dict[str, str] = env.state.setdefault("files by object", {})
    if indexes := {int(name.rpartition("-")[2]): name for name in objects - set(known)}:
        for record in env.any_node().log(min(indexes)):
            entry = record.get("entry") or {}
            if record["index"] in indexes and entry.get("what") == "begun":
                known[indexes[record["index"]]] = entry["file"]
                env.counts["file objects"] += 1
    return {name: known[name] for name in objects if name in known}


def note_rolled_back_objects(env: Environment) -> None:
    """Between a restore and its takeover. The restored log cannot tell to which files these objects belong."""
    indexes = {name: int(name.rpartition("-")[2]) for name in env.bucket.file_objects()}
    records = env.any_node().log(min(indexes.values())) if indexes else []
    begun = {each["index"] for each in records if (each.get("entry") or {}).get("what") == "begun"}
    first = min((each["index"] for each in records), default=0)
    rolled_back = {name for name, index in indexes.items() if index >= first and index not in begun}
    env.state.setdefault("rolled back objects", set()).update(rolled_back)


def check_objects(env: Environment) -> None:
    """Each file has one current object, or none while the files are on the disks. A deleted file has none of any epoch."""
    objects = env.bucket.current_objects()
    # An upload that a kill has interrupted may have an object, which does not count as stored and stays until it expires.
    attached = {message.file_id for message in env.model.all()}
    unattached = sum(file not in attached for file in files_by_object(env, objects).values())
    for node in env.cluster.nodes:
        bucket = env.bucket_status(node)
        if any(bucket.get(field) for field in ("to_move", "pending_deletions", "problem", "deletion_problem")):
            raise Finding("bucket-unsettled", f"node {node.name} reports {bucket}")
        if not len(objects) - unattached <= bucket.get("stored", 0) <= len(objects):
            raise Finding(
                "objects-differ", f"the bucket has {len(objects)} files, and node {node.name} reports {bucket}"
            )
    in_log = env.bucket.file_objects() - env.state.get("rolled back objects", set())
    stored = set(files_by_object(env, in_log).values())
    for message in env.model.all():
        if message.file_id in stored and message.is_deleted_everywhere():
            reason = min(message.deleted.values())
            raise Finding(f"outlives-{reason}/bucket", f"the bucket still has the file of {message} after {reason}")


def check_names(env: Environment) -> None:
    names = " ".join(list(env.bucket.written))
    private = [each.file_id for each in env.model.all() if each.file_id] + [
        each.permalink for each in env.people.values()
    ]
    if revealed := [each for each in private if each[:16] in names]:
        raise Finding("plaintext-in-bucket", f"the name of an object reveals {revealed[0]}")


def check_caches(env: Environment) -> None:
    """An upload that an outage has interrupted stays until it expires, so only files with an object count."""
    header_bytes, evictable = 40, set(files_by_object(env, env.bucket.current_objects()).values())
    for node in env.cluster.nodes:
        try:
            used = sum(
                path.stat().st_size - header_bytes for path in node.data.glob("files/*") if path.name in evictable
            )
        except FileNotFoundError as evicted:
            raise Finding("cache-exceeded", f"node {node.name} is still evicting files") from evicted
        if used > env.bucket.cache_bytes:
            raise Finding(
                "cache-exceeded", f"node {node.name} keeps {used} bytes; its limit is {env.bucket.cache_bytes}"
            )


def check_bucket(env: Environment) -> None:
    check_objects(env)
    check_names(env)
    if env.keeps_files_in_bucket():
        check_caches(env)
