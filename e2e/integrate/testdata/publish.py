"""Runs the jobs in jobs.json at the same time, and writes outcomes.json. The argument selects the client."""

import asyncio
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from surehook import AsyncSurehook, BatchError, Event, Surehook, SurehookError


def describe(result):
    if isinstance(result, SurehookError):
        return {"id": result.event_id, "code": result.code, "field": result.field}
    return {"id": result.id, "duplicate": result.duplicate}


def run(job):
    is_async = sys.argv[1] == "async"
    settings = {"retry_for": job["retry_for"]} if job["retry_for"] else {}
    hooks = (AsyncSurehook if is_async else Surehook)(url=job["url"], key=job["key"], **settings)
    events = [{"tenant": event.pop("tenant_id"), **event} for event in job["events"]]
    try:
        result = hooks.publish(**events[0]) if len(events) == 1 else hooks.publish_batch(Event(**e) for e in events)
        if is_async:
            result = asyncio.run(result)
    except SurehookError as error:
        results = error.results if isinstance(error, BatchError) else [error]
        return {"failed": True, "results": [describe(r) for r in results]}
    return {"results": [describe(r) for r in ([result] if len(events) == 1 else result)]}


jobs = json.loads(Path("jobs.json").read_bytes())
with ThreadPoolExecutor(len(jobs)) as pool:
    Path("outcomes.json").write_text(json.dumps(list(pool.map(run, jobs))))
