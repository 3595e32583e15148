"""Reads the tables of an LMDB store with the LMDB library itself, also while its writer runs."""
import ctypes
import pathlib

LMDB = ctypes.CDLL("liblmdb.so.0")
READ_ONLY, NEXT, NOT_FOUND, TABLES_MAX = 0x20000, 8, -30798, 255


class Value(ctypes.Structure):
    _fields_ = [("size", ctypes.c_size_t), ("data", ctypes.c_void_p)]


def check(code: int) -> None:
    if code != 0:
        raise OSError(f"LMDB has failed with code {code}")


def read_table(txn: ctypes.c_void_p, name: bytes | None) -> dict[bytes, bytes]:
    table, cursor, key, value = ctypes.c_uint(), ctypes.c_void_p(), Value(), Value()
    check(LMDB.mdb_dbi_open(txn, name, 0, ctypes.byref(table)))
    check(LMDB.mdb_cursor_open(txn, table, ctypes.byref(cursor)))
    rows = {}
    while (code := LMDB.mdb_cursor_get(cursor, ctypes.byref(key), ctypes.byref(value), NEXT)) != NOT_FOUND:
        check(code)
        rows[ctypes.string_at(key.data, key.size)] = ctypes.string_at(value.data, value.size)
    LMDB.mdb_cursor_close(cursor)
    return rows


def read_tables(directory: pathlib.Path) -> dict[str, dict[bytes, bytes]]:
    """The rows as they are stored, by table and key. The main table has the empty name."""
    env, txn, table = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_uint()
    check(LMDB.mdb_env_create(ctypes.byref(env)))
    try:
        check(LMDB.mdb_env_set_maxdbs(env, TABLES_MAX))
        check(LMDB.mdb_env_open(env, bytes(directory), READ_ONLY, 0o600))
        check(LMDB.mdb_txn_begin(env, None, READ_ONLY, ctypes.byref(txn)))
        # The main table lists the others, and also has rows that are not tables.
        main = read_table(txn, None)
        names = [name for name in main if LMDB.mdb_dbi_open(txn, name, 0, ctypes.byref(table)) == 0]
        return {"": main} | {name.decode(): read_table(txn, name) for name in names}
    finally:
        LMDB.mdb_txn_abort(txn)
        LMDB.mdb_env_close(env)
