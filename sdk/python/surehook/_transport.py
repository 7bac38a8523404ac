"""Sends a call, and retries it."""

import asyncio
import math
import os
import random
import re
import time
from collections.abc import Callable
from dataclasses import replace
from email.utils import parsedate_to_datetime
from typing import Any

import httpx

from ._calls import Call
from ._errors import SurehookError, from_problem, invalid

FIRST_BACKOFF = 0.1
MAX_BACKOFF = 2.0
BYTES_PER_EXTRA_SECOND = 100_000
MAX_ASYNC_REQUESTS = 20  # as many connections as httpx keeps alive

interceptors: list[Callable[[Call[Any]], object]] = []
"""The last one responds instead of the server. See surehook.testing."""


class AsyncPool:
    """Queues the requests of one event loop. The queue in httpx takes quadratic time, and blocks the loop."""

    def __init__(self, http: httpx.AsyncClient) -> None:
        self.http = http
        self._turns = asyncio.Semaphore(MAX_ASYNC_REQUESTS)
        self._timed_out_at = -math.inf

    async def send(self, call: Call[Any], request: httpx.Request, deadline: float) -> httpx.Response:
        if call.min_timeout:  # it may wait for a third party, and must not hold up publishing
            return await self.http.send(request, follow_redirects=False)
        async with self._turns:
            if self._timed_out_at > deadline:  # otherwise each queued call would wait for its own timeout
                raise httpx.PoolTimeout("the requests before this one got no response")
            try:
                response = await self.http.send(request, follow_redirects=False)
            except httpx.TimeoutException:
                self._timed_out_at = time.monotonic()
                raise
            self._timed_out_at = -math.inf
            return response


class Transport:
    def __init__(self, url: str | None, key: str | None, retry_for: float, timeout: float) -> None:
        if not retry_for >= 0:
            raise invalid("retry_for", "must be a number of seconds, at least 0")
        if not timeout > 0:
            raise invalid("timeout", "must be a positive number of seconds")
        if url is None:
            url = os.environ.get("SUREHOOK_URL") or "http://127.0.0.1:8080"
        if key is None:
            key = os.environ.get("SUREHOOK_KEY", "")
        self.url = url.strip().rstrip("/")
        self._key = key.strip()
        self._retry_for = retry_for
        self._timeout = timeout

    def send[T](self, http: httpx.Client, call: Call[T]) -> T:
        if interceptors:
            return call.parse(interceptors[-1](call))
        request = self._build(http, call)
        retries = Retries(call, self._retry_for)
        while True:
            try:
                response = http.send(request, follow_redirects=False)
            except httpx.RequestError as cause:
                time.sleep(retries.after_failure(request, cause))
                continue
            if response.is_success:
                return _read(call, response)
            time.sleep(retries.after_response(response))

    async def send_async[T](self, pool: AsyncPool, call: Call[T]) -> T:
        if interceptors:
            return call.parse(interceptors[-1](call))
        request = self._build(pool.http, call)
        retries = Retries(call, self._retry_for)
        while True:
            try:
                response = await pool.send(call, request, retries.deadline)
            except httpx.RequestError as cause:
                await asyncio.sleep(retries.after_failure(request, cause))
                continue
            if response.is_success:
                return _read(call, response)
            await asyncio.sleep(retries.after_response(response))

    def _build(self, http: httpx.Client | httpx.AsyncClient, call: Call[Any]) -> httpx.Request:
        # The settings are checked here, so that migrations and tests can import a client that has none.
        if not re.fullmatch(r"https?://[^\s/?#@]+(/[^\s?#]*)?", self.url):
            raise call.explain(invalid("url", "set SUREHOOK_URL to an address such as http://127.0.0.1:8080"))
        if not re.fullmatch(r"[ -~]+", self._key):
            raise call.explain(invalid("key", "set SUREHOOK_KEY to an API key, in printable ASCII", "unauthorized"))
        headers = {"Authorization": f"Bearer {self._key}", "User-Agent": "surehook-python"}
        timeout = max(self._timeout, call.min_timeout)
        if call.body is not None:
            headers["Content-Type"] = "application/json"
            timeout += len(call.body) // BYTES_PER_EXTRA_SECOND
        if call.idempotency_key is not None:
            headers["Idempotency-Key"] = call.idempotency_key
        url = self.url + call.path
        try:
            return http.build_request(call.method, url, content=call.body, headers=headers, timeout=timeout)
        except httpx.InvalidURL as cause:
            raise call.explain(invalid("url", str(cause))) from None


class Retries[T]:
    """Each method returns the seconds until the next try, or raises the call's error."""

    def __init__(self, call: Call[T], retry_for: float) -> None:
        self._call = call
        self.deadline = time.monotonic() + min(retry_for, call.max_retry_for)
        self._backoff = FIRST_BACKOFF

    def after_failure(self, request: httpx.Request, cause: httpx.RequestError) -> float:
        error = SurehookError("connection_failed", f"no response from {request.url.netloc.decode()}: {cause!r}")
        return self._delay(error, self._call.repeatable, 0)

    def after_response(self, response: httpx.Response) -> float:
        error = _error(response)
        status = response.status_code
        if status == 429:
            retryable = error.code != "tenant_quota"
        else:
            retryable = self._call.repeatable and (status == 408 or status >= 500)
        return self._delay(error, retryable, _retry_after(response.headers.get("Retry-After", "")))

    def _delay(self, error: SurehookError, retryable: bool, retry_after: float) -> float:
        remaining = self.deadline - time.monotonic()
        if not retryable or retry_after >= remaining:
            raise self._call.explain(error)
        backoff = random.uniform(self._backoff / 2, self._backoff)
        self._backoff = min(2 * self._backoff, MAX_BACKOFF)
        return min(retry_after + backoff, remaining)


def _retry_after(header: str) -> float:
    if header.isdecimal():
        return float(header)
    try:
        return max(parsedate_to_datetime(header).timestamp() - time.time(), 0)
    except ValueError:
        return 0


_WRONG_FORMAT = (ValueError, LookupError, TypeError, AttributeError)


def _read[T](call: Call[T], response: httpx.Response) -> T:
    try:
        return call.parse(response.json() if response.content else None)
    except _WRONG_FORMAT:
        raise call.explain(_unexpected(response)) from None


def _error(response: httpx.Response) -> SurehookError:
    if not response.headers.get("Content-Type", "").startswith("application/problem+json"):
        return _unexpected(response)
    try:
        return replace(from_problem(response.json()), status=response.status_code)
    except _WRONG_FORMAT:
        return _unexpected(response)


def _unexpected(response: httpx.Response) -> SurehookError:
    message = f"the response with status {response.status_code} is not from Surehook's API; check the URL and any proxy"
    return SurehookError("unexpected_response", message, status=response.status_code)
