"""What somebody finds who has a store's files, free pages and all, and knows their format (storage/lmdb)."""
import ctypes
import ctypes.util
import io
import pathlib
import struct
import threading

SODIUM = ctypes.CDLL(ctypes.util.find_library("sodium"))
CRYPTO = ctypes.CDLL("libcrypto.so.3")
CRYPTO.EVP_CIPHER_CTX_new.restype = CRYPTO.EVP_aes_128_ctr.restype = ctypes.c_void_p
CONTEXT, CIPHER = ctypes.c_void_p(CRYPTO.EVP_CIPHER_CTX_new()), ctypes.c_void_p(CRYPTO.EVP_aes_128_ctr())
CONTEXT_LOCK = threading.Lock()  # ctypes releases the interpreter lock during a call
PAGE, PAGE_HEADER, LEAF, KEYS_PER_BLOCK = 4096, 16, 2, 255


def decrypt(key, data):
    out = ctypes.create_string_buffer(len(data))
    with CONTEXT_LOCK:
        CRYPTO.EVP_EncryptInit_ex(CONTEXT, CIPHER, None, key, bytes(16))
        CRYPTO.EVP_EncryptUpdate(CONTEXT, out, ctypes.byref(ctypes.c_int()), data, len(data))
    return out.raw


def rows(raw):
    """(key, place of the value, its size) on every leaf page, whether or not anything still leads to it."""
    for page in range(2 * PAGE, len(raw) - PAGE + 1, PAGE):
        number, _, flags, lower = struct.unpack_from("<QHHH", raw, page)
        if number == page // PAGE and flags & LEAF:
            for offset in struct.unpack_from(f"<{(lower - PAGE_HEADER) // 2}H", raw, page + PAGE_HEADER):
                size, big, key_size = struct.unpack_from("<IHH", raw, page + offset)
                at = page + offset + 8 + key_size
                yield raw[at - key_size : at], struct.unpack_from("<Q", raw, at)[
                    0
                ] * PAGE + PAGE_HEADER if big & 1 else at, size


def blocks(raw):
    return {
        (int.from_bytes(key), raw[at : at + size])
        for key, at, size in set(rows(raw))
        if len(key) == 8 and size == 16 * KEYS_PER_BLOCK
    }


def opened(raw, with_keys_of):
    """The rows of `raw`, by every key for them that can be found."""
    keys = {}
    for number, block in blocks(with_keys_of):
        keys.setdefault(number, []).append(block)
    for at, size in {(at, size) for _, at, size in rows(raw) if size > 5}:
        number, slot = divmod(int.from_bytes(raw[at : at + 5]), KEYS_PER_BLOCK)
        for block in keys.get(number, ()):
            yield unpack(decrypt(block[16 * slot : 16 * slot + 16].ljust(16), raw[at + 5 : at + size]))


def unpack(row):
    """storage/lmdb/packing.hpp; what a wrong key gives is nonsense either way."""
    if not len(row) - 10 < int.from_bytes(row[-10:-8]) <= 8192:
        return row
    source, out = io.BytesIO(row[:-10]), bytearray()
    while tag := source.read(1):
        for bit in range(8):
            out += source.read(1) if tag[0] >> bit & 1 else bytes(1)
        if tag[0] in (0, 255):
            more = 8 * int.from_bytes(source.read(1))
            out += source.read(more) if tag[0] else bytes(more)
    return out


def read_tail(data):
    file = data / "data.mdb"
    try:
        return pathlib.Path(f"{file.resolve()}.tail" if file.is_symlink() else data / "tail").read_bytes()
    except FileNotFoundError:
        return b""


def frames(tail, plain_rows):
    """The frames of any generation whose key is among these rows (storage/lmdb/tail_file.hpp)."""
    file_id = tail[14:30]
    keys = {bytes(row[24:32]): bytes(row[32:64]) for row in plain_rows if row[:16] == file_id and len(row) >= 64}
    for at in range(PAGE, len(tail), PAGE):
        if key := keys.get(tail[at : at + 8]):
            box = tail[at + 12 : at + 12 + int.from_bytes(tail[at + 8 : at + 12])]
            out, size = ctypes.create_string_buffer(len(box)), ctypes.c_ulonglong
            failed = len(box) < 40 or SODIUM.crypto_aead_xchacha20poly1305_ietf_decrypt(
                out, None, None, box[24:], size(len(box) - 24), at.to_bytes(8), size(8), box[:24], key
            )
            if not failed:
                yield out.raw


def recover(data, earlier=b"", earlier_tail=b""):
    """The store's files, and all that can be decrypted with the keys in them.

    `earlier`, `earlier_tail`: the files as they were, as if nothing in them had been overwritten since.
    """
    # The tail comes first. A commit between the two reads then moves its rows into the data file that is read.
    tail, raw = read_tail(data), (data / "data.mdb").read_bytes()
    plain = [row for each in (raw, earlier) for row in opened(each, raw)]
    plain += [frame for each in (tail, earlier_tail) for frame in frames(each, plain)]
    return [raw, tail, *plain]


def count_marks(data, mark, earlier=b"", earlier_tail=b""):
    return sum(each.count(mark) for each in recover(data, earlier, earlier_tail))
