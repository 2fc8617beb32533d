"""One run of `explore`. The cluster decides when the service starts and stops, and this module carries that out."""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future, wait
from contextlib import AbstractContextManager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from threading import Event
from typing import Any

from .errors import ClusterError
from .instances import exit_error, instance, instance_on_loop
from .threads import awaitable, in_thread
from .values import Address
lazy from .cluster import KafkaCluster

__tracebackhide__ = True

MAX_CLEANUP_SECONDS = 10
EXIT_POLL_SECONDS = 0.1

is_service: ContextVar[bool] = ContextVar("is_service", default=False)


@dataclass
class RunningService:
    current: Any = None
    """The result of the latest start."""


class Run:
    """The second argument of a scenario."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor

    def start(self, start: Callable[[], object]) -> RunningService:
        """Starts the service. `explore` calls `start` again after each crash, in another thread.

        It returns a context manager, an object with a `stop` method, or a process, which is killed.
        """
        return self._supervisor.start(lambda: instance(start()))

    def proxy(self, host: str, port: int) -> Address:
        """Returns the address that the service must use instead of this database or HTTP server."""
        return Address(**self._supervisor.cluster.call("proxy", host=host, port=port))


class AsyncRun:
    """The second argument of an asyncio scenario."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self.proxy = awaitable(Run(supervisor).proxy)

    async def start(self, start: Callable[[], object]) -> RunningService:
        """Like `Run.start`, but on this event loop. The function, context manager and `stop` may be asynchronous."""
        loop = asyncio.get_running_loop()
        return await awaitable(self._supervisor.start)(lambda: instance_on_loop(start, loop))


class Supervisor:
    def __init__(self, cluster: KafkaCluster, describe: Callable[[BaseException], object]) -> None:
        self.cluster = cluster
        self._describe = describe
        self._open: Callable[[], AbstractContextManager[Any]] | None = None
        self._service = RunningService()
        self._error: BaseException | None = None
        # By instance, the threads that existed before it started.
        self._earlier_threads: dict[int, list[threading.Thread]] = {}
        self.ended = in_thread(self._follow_steps)

    def start(self, open_instance: Callable[[], AbstractContextManager[Any]]) -> RunningService:
        # The cluster rejects a second service.
        self._open = self._open or open_instance
        try:
            self.cluster.call("startService")
            return self._service
        except ClusterError:
            if self._error is None:
                raise
        raise self._error

    def report_thread_error(self, thread: threading.Thread, error: BaseException) -> bool:
        """A thread does not know its parent, so it counts as part of the last instance that started before it."""
        numbers = [number for number, earlier in list(self._earlier_threads.items()) if thread not in earlier]
        return bool(numbers) and self._report_error(max(numbers), error)

    def _report_error(self, number: int, error: BaseException) -> bool:
        """Returns whether the run's fault may have caused the error."""
        try:
            return bool(self.cluster.call("reportServiceError", instance=number, error=self._describe(error)))
        except ClusterError:
            return False

    def _follow_steps(self) -> None:
        stops: dict[int, Event] = {}
        hosts: list[Future[None]] = []
        # The run's control server closes when the run ends.
        with suppress(ClusterError):
            while (step := self.cluster.call("nextServiceStep"))["action"] != "end":
                if step["action"] == "start":
                    stops[step["instance"]] = Event()
                    hosts.append(in_thread(self._host, step["instance"], stops[step["instance"]]))
                elif step["action"] == "stop":
                    stops[step["instance"]].set()
        for stop in stops.values():
            stop.set()
        wait(hosts, MAX_CLEANUP_SECONDS)

    def _host(self, number: int, stop: Event) -> None:
        assert self._open is not None
        is_service.set(True)
        self._earlier_threads[number] = threading.enumerate()
        try:
            with self._open() as started:
                self._service.current = started
                self._finish_step(number)
                while not stop.wait(EXIT_POLL_SECONDS):
                    if (cause := exit_error(started)) is not None:
                        self._report_error(number, cause)
                        break
                stop.wait()
        except BaseException as error:
            self._error = error
            self._finish_step(number, self._describe(error))
        else:
            self._finish_step(number)

    def _finish_step(self, number: int, error: object = None) -> None:
        with suppress(ClusterError):
            self.cluster.call("finishServiceStep", instance=number, error=error)
