"""series_payload.py - writes values of RedisTimeSeries (types/series/series_file.h) for RESTORE.

A value is a list of parts: whole numbers, doubles and strings.
"""
import struct

LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
NO_BUCKET = 2**64 - 1


def bits_of(value):
    return int.from_bytes(struct.pack("<d", value), "little")


def long_length(n):
    return b"\x81" + n.to_bytes(8, "big")


def type_id(version):
    """What a value begins with."""
    name = sum(LETTERS.index(letter) << 6 * (8 - i) for i, letter in enumerate("TSDB-TYPE"))
    return b"\x07" + long_length(name << 10 | version)


def encode(version, parts):
    def one(part):
        if isinstance(part, float):
            return b"\x04" + struct.pack("<d", part)
        if isinstance(part, bytes):
            return b"\x05" + long_length(len(part)) + part
        return b"\x02" + long_length(part)

    return type_id(version) + b"".join(map(one, parts)) + b"\x00"


def plain_chunk(samples):
    data = b"".join(struct.pack("<qd", *sample) for sample in samples) + bytes(32)
    return [samples[0][0], len(samples), len(data), data]


def compressed_chunk(samples):
    """With the widest code for each step, and a window of all 64 bits for each value."""
    bits, step = "", 0
    for (time, value), (next_time, next_value) in zip(samples, samples[1:]):
        change, step = (next_time - time - step) % 2**64, next_time - time
        difference = bits_of(value) ^ bits_of(next_value)
        bits += "111111" + f"{change:064b}"[::-1]
        bits += "11" "00000" "111111" + f"{difference:064b}"[::-1]
    data = int("0" + bits[::-1], 2).to_bytes(len(bits) // 64 * 8 + 8, "little")
    return [len(data), len(samples), len(bits), bits_of(samples[0][1]), samples[0][0],
            samples[-1][0], step, bits_of(samples[-1][1]), 0, 0, data]


def series(version, chunks, plain=False, policy=1, labels=(b"site", b"north"), rules=()):
    """chunks: lists of samples. rules: the parts of each."""
    newest = chunks[-1][-1]
    parts = [b"name", 0, 4096, 1 if plain else 2, *newest, sum(map(len, chunks)), policy, 0]
    parts += [0, 0.0] if version >= 8 else []
    parts += [len(labels) // 2, *labels, len(rules), *[part for rule in rules for part in rule]]
    chunk = plain_chunk if plain else compressed_chunk
    return parts + [len(chunks)] + [part for samples in chunks for part in chunk(samples)]
