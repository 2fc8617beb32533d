"""Runs blocking calls beside a test or its event loop."""

import asyncio
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from contextvars import copy_context
from functools import wraps
from threading import Thread
from typing import Any

__tracebackhide__ = True


def in_thread[**P, R](function: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> Future[R]:
    outcome: Future[R] = Future()
    outcome.set_running_or_notify_cancel()

    def run() -> None:
        try:
            outcome.set_result(function(*args, **kwargs))
        except Exception as error:
            outcome.set_exception(error)

    # Not the loop's executor: waits would occupy the few threads that the service needs, such as for DNS lookups,
    # and closing the loop would block until a cancelled wait has timed out.
    Thread(target=copy_context().run, args=[run], daemon=True).start()
    return outcome


def awaitable[**P, R](method: Callable[P, R]) -> Callable[P, Coroutine[Any, Any, R]]:
    @wraps(method)
    async def call(*args: P.args, **kwargs: P.kwargs) -> R:
        return await asyncio.wrap_future(in_thread(method, *args, **kwargs))

    return call
