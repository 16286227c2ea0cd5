"""Sets KEY to 1, 2, 3 ... at the primary that sentinels name: redis_py.py KEY SENTINEL-PORT ..."""
import sys
import time

import redis
import redis.sentinel

key, *ports = sys.argv[1:]
sentinel = redis.sentinel.Sentinel([("127.0.0.1", int(p)) for p in ports], socket_timeout=1)
primary = sentinel.master_for("m", socket_timeout=1)
n = 0
while True:
    n += 1
    try:
        primary.set(key, n)
    except redis.RedisError:
        pass
    time.sleep(0.01)
