"""containers.py - how much data a memory limit holds: a table of docs/performance.md."""
import contained
import harness

LIMITS_MIB = 128, 256, 512, 1024, 2048
VALUE_BYTES = 4000


def run(out, short):
    out.compared_with("")
    try:
        for limit in LIMITS_MIB[:1] if short else LIMITS_MIB:
            with contained.Contained(limit << 20, check=False) as server:
                region = int(server.info("memory")["region_bytes"])
                out.row("limit of %d MiB, region" % limit, "MiB", region >> 20)
                used = server.fill_to_limit(VALUE_BYTES)
                out.row("limit of %d MiB, data" % limit, "MiB", used >> 20)
    except harness.Skip as reason:
        out.note("left out: %s" % reason)
