"""sizes.py - the section `memory`: the growth of used_memory for each key of a drawn shape, as
commands have built it, and loaded from its RDB form."""
import contextlib
import itertools
import random

import contenders
import drawn
import harness
import verdicts

SHAPES, SHAPES_SHORT = 608, 190
BYTES, ELEMENTS, KEYS = 400000, 1500, 40  # a shape has as many keys as all of these allow
FACTOR = 1.03  # half of the region's headroom, so the data of a full server still load
SLACK_BYTES = 16  # of a key: the allocator may take a block of the next size
CLOSER = 16  # times as many keys, in new servers, decide a close result


def cases(rng, short):
    return list(itertools.islice(drawn.shapes(rng, BYTES), SHAPES_SHORT if short else SHAPES))


class Scale:
    """Weighs keys in one server."""

    def __init__(self, who, connection):
        self.who, self.connection = who, connection
        # An index that has other keys does not come and go with the weighed ones.
        others = contenders.batch(("SET", i, i) for i in range(20000))
        assert not contenders.send(connection, others)

    def data_bytes(self):
        def has_freed():
            info.update(contenders.numbers(self.connection, "memory"))
            return info["mem_not_counted_for_evict"] == 0

        info = {}
        harness.wait_for("%s has freed what was deleted" % self.who.name, has_freed)
        return info["used_memory_dataset"]

    def weigh(self, keys, requests):
        """Bytes for each key that the requests create. None: another server lacks this type.

        The growth counts, because INFO only estimates whether a deletion has ended. Redis's
        used_memory moves with its buffers, so Redis is asked for each key."""
        c = self.connection
        c.pipeline([*(("SET", key, 1) for key in keys), ("DEL", *keys)])  # the index grows now
        before = None if self.who.is_redis else self.data_bytes()
        errors = contenders.send(c, requests)
        if errors and b"unknown command" in errors[0] and self.who.name != verdicts.OURS:
            return None
        assert not errors, (self.who.name, errors[0])
        if self.who.is_redis:
            weight = sum(c.pipeline([("MEMORY", "USAGE", key, "SAMPLES", 0) for key in keys]))
        else:
            weight = self.data_bytes() - before
        return weight / len(keys)

    def built_and_loaded(self, keys, requests):
        c, copies = self.connection, [key.upper() for key in keys]
        built = self.weigh(keys, requests)
        if built is None:
            return None
        dumps = c.pipeline([("DUMP", key) for key in keys])
        loaded = self.weigh(copies, contenders.batch(
            ("RESTORE", copy, 0, dump) for copy, dump in zip(copies, dumps)))
        assert c.command("DEL", *keys, *copies) == 2 * len(keys)
        return built, loaded


def rows_of(shape, count, scales):
    rng, keys = random.Random(shape.name), ["key:%04d" % i for i in range(count)]
    requests = contenders.batch(c for key in keys for c in shape.commands(key, rng))
    found = contenders.each(scales, lambda who: scales[who].built_and_loaded(keys, requests))
    return [verdicts.Row(shape.name + state + ": bytes",
                         {name: round(both[i]) for name, both in found.items()},
                         FACTOR, SLACK_BYTES)
            for i, state in enumerate(("", ", loaded"))]


def may_be_chance(rows):
    """Random numbers and each server's hash seed decide where nodes split. The allocator may take
    larger blocks from spans that earlier shapes have left, and may still be freeing those."""
    return any(row.exceeds(other) or row.values[other] <= 0 for row in rows for other in row.values
               if other != contenders.REDIS)


@contextlib.contextmanager
def new_scales(everyone):
    with contextlib.ExitStack() as stack:
        yield {who: Scale(who, stack.enter_context(who.server("--hz", 500)).connect())
               for who in everyone}


def measure(shapes, everyone):
    with new_scales(everyone) as scales:
        for shape in shapes:
            count = max(1, min(KEYS, BYTES // shape.bytes, ELEMENTS // shape.count))
            rows = rows_of(shape, count, scales)
            if may_be_chance(rows):
                with new_scales(everyone) as unused:
                    rows = rows_of(shape, CLOSER * count, unused)
            assert all(weight > 0 for row in rows for weight in row.values.values()), shape
            yield from rows
