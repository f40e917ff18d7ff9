"""Enqueues and runs jobs over HTTP, with nothing but Python's own library.

    export MEMDB_HTTP=http://127.0.0.1:8080 MEMDB_TOKEN=...
    python3 job-worker.py enqueue shop:tenant:acme 'some words to count'
    python3 job-worker.py work

Over HTTP, the names of queues and spaces begin with that of their application.
"""

import json
import os
import sys
import threading
import time
import traceback
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen

QUEUE = os.environ.get("QUEUE", "shop:word-counts")
LEASE_SECONDS = 30


def post(path, body):
    url = f"{os.environ['MEMDB_HTTP']}/v1/jobs/{quote(QUEUE, safe='')}{path}"
    headers = {"Authorization": f"Bearer {os.environ['MEMDB_TOKEN']}"}
    with urlopen(Request(url, json.dumps(body).encode(), headers), timeout=60) as response:
        return json.loads(response.read() or "null")


def count_words(job):
    """Returns the writes that commit with the end of the job, and so take effect once."""
    return [{"do": "add", "key": "words", "amount": len(job["data"]["text"].split())}]


def keep_lease(job, ended):
    while not ended.wait(LEASE_SECONDS / 3):
        try:
            post("/renew", {"lease": job["lease"]})
        except OSError as error:
            print(f"cannot renew the lease of {job['id']}: {error}", file=sys.stderr)


def run(job):
    ended = threading.Event()
    threading.Thread(target=keep_lease, args=(job, ended), daemon=True).start()
    try:
        post("/finish", {"lease": job["lease"], "writes": count_words(job)})
        print(f"finished {job['id']}", flush=True)
    except Exception:
        traceback.print_exc()
        post("/fail", {"lease": job["lease"], "error": traceback.format_exc()})
    finally:
        ended.set()


def work():
    while True:
        try:
            for job in post("/take", {"lease": f"{LEASE_SECONDS}s"})["jobs"]:
                run(job)
        except OSError as error:
            # 409 is a lost lease. After that, and after an outage, a job that is not finished runs again by itself.
            if isinstance(error, HTTPError) and error.code < 500 and error.code != 409:
                sys.exit(error.read().decode())
            print(error, file=sys.stderr)
            time.sleep(1)


match sys.argv[1:]:
    case ["enqueue", space, text]:
        post(f"?space={quote(space, safe='')}", {"data": {"text": text}, "writes": [{"do": "add", "key": "texts", "amount": 1}]})
    case ["work"]:
        work()
    case _:
        sys.exit(__doc__)
