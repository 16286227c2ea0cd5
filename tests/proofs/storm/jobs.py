"""jobs.py - runs several plays at a time, each in a sandbox and with a folder for its logs."""
import concurrent.futures
import json
import pathlib
import shutil
import subprocess
import sys
import threading
import time

import sandbox

PLAY = pathlib.Path(__file__).resolve().with_name("play")
LIMIT_S = 600  # for the start of the servers with a case, and again for each round
STAGGER_S = 1.5  # a play needs most of its processor time when it starts

_starting = threading.Lock()


def _read(path):
    return json.loads(path.read_text()) if path.exists() else None


def earlier_result(folder, job):
    """The verdict of the same job with the same programs, or None."""
    result = _read(folder / "result.json")
    is_same = _read(folder / "job.json") == json.loads(json.dumps(job))
    return result if is_same and result and "error" not in result else None


def run_one(folder, job):
    """The play's result, or {"error": why it has none}."""
    with _starting:
        time.sleep(STAGGER_S)
    if (folder / "job.json").exists():
        shutil.rmtree(folder)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "job.json").write_text(json.dumps(job))
    with open(folder / "play.log", "wb") as log:
        try:
            # Linux shares processors by session. In that of a compiler, events would come late.
            subprocess.run(sandbox.command(PLAY), cwd=folder, stdin=subprocess.DEVNULL, stdout=log,
                           stderr=log, start_new_session=True,
                           timeout=LIMIT_S * (1 + len(job.get("rounds") or job.get("cells", ()))))
        except subprocess.TimeoutExpired as e:
            return {"error": "the play did not end within %d s" % e.timeout}
    return _read(folder / "result.json") or {"error": "the play has failed; see play.log"}


def run_all(jobs, top, at_once, resume, summarize):
    """Takes {(subject, lineup): job}, and returns the results under the same keys. Prints a line
    with summarize(result) to the standard error whenever a play ends."""
    folders = {key: pathlib.Path(top, *map(str, key)) for key in jobs}
    results = {key: earlier_result(folders[key], jobs[key]) if resume else None for key in jobs}
    due, began = [key for key in jobs if not results[key]], time.monotonic()
    print("%d plays, %d at a time; their logs go to %s" % (len(due), at_once, top), file=sys.stderr)
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        futures = {pool.submit(run_one, folders[key], jobs[key]): key for key in due}
        for done, future in enumerate(concurrent.futures.as_completed(futures), 1):
            key = futures[future]
            results[key] = result = future.result()
            print("[%d/%d, %d s] %s on %s: %s" % (done, len(due), time.monotonic() - began, *key,
                                                  result.get("error") or summarize(result)),
                  file=sys.stderr)
    return results
