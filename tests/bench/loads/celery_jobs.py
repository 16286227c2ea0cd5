"""celery_jobs.py PORT - the Celery load of ../applications.py, as broker and backend."""
import json
import subprocess
import sys
import time

import celery

URL = "redis://127.0.0.1:" + sys.argv[1]
app = celery.Celery(broker=URL, backend=URL)


@app.task(name="length")
def length(text):
    return len(text)


def add_jobs(units):
    results, latencies = [], []
    for _ in range(units):
        begun = time.monotonic()
        results.append(length.delay("j" * 200))
        latencies.append((time.monotonic() - begun) * 1000)
    assert all(result.get() == 200 for result in results)
    print(json.dumps(latencies), flush=True)


if sys.argv[2:] == ["worker"]:
    app.worker_main(["worker"])
else:
    with subprocess.Popen([sys.executable, "-W", "ignore", __file__, sys.argv[1], "worker"],
                          stdout=subprocess.DEVNULL) as worker:
        try:
            for line in sys.stdin:
                add_jobs(int(line.split()[1]))
        finally:
            worker.terminate()
