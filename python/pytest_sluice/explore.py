"""Runs a scenario whenever the search in the cluster asks for it."""

import asyncio
import inspect
import re
import warnings
from collections.abc import Awaitable, Callable, Mapping
from contextlib import ExitStack, closing, suppress
from itertools import count
from threading import Thread
from typing import Any

import pytest

from .errors import ClusterError, ExplorationFailure, ExplorationWarning
from .instances import tracking_tasks
from .noise import without_noise
from .output import Output
from .run import AsyncRun, Run, Supervisor
from .threads import awaitable
from .values import Exploration, ExploreOptions
lazy from .cluster import KafkaCluster

__tracebackhide__ = True

MAX_MESSAGE_LENGTH = 10_000

Scenario = Callable[["KafkaCluster", Run], object]
AsyncScenario = Callable[["KafkaCluster", AsyncRun], Awaitable[object]]


def explore(cluster: KafkaCluster, scenario: Scenario, options: ExploreOptions) -> Exploration:
    with closing(_Search(cluster, options)) as search:
        while supervisor := search.next_run():
            result = error = None
            try:
                result = scenario(supervisor.cluster, Run(supervisor))
            except BaseException as caught:
                error = _test_failure(caught)
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("the scenario is asynchronous, so use await kafka_cluster.aio.explore(...)")
            search.finish_run(error)
    return search.verdict()


async def explore_async(cluster: KafkaCluster, scenario: AsyncScenario, options: ExploreOptions) -> Exploration:
    with tracking_tasks(asyncio.get_running_loop()):
        search = _Search(cluster, options)
        try:
            while supervisor := await awaitable(search.next_run)():
                await awaitable(search.finish_run)(await _run_async(scenario, supervisor))
        finally:
            await awaitable(search.close)()
    return search.verdict()


async def _run_async(scenario: AsyncScenario, supervisor: Supervisor) -> BaseException | None:
    async def run() -> BaseException | None:
        try:
            await scenario(supervisor.cluster, AsyncRun(supervisor))
        except BaseException as error:
            return _test_failure(error)
        return None

    task = asyncio.create_task(run())
    try:
        # If the run ends first, it has timed out.
        ended: asyncio.Future[Any] = asyncio.wrap_future(supervisor.ended)
        await asyncio.wait([task, ended], return_when=asyncio.FIRST_COMPLETED)
    finally:
        task.cancel()
        await asyncio.wait([task])
    return asyncio.CancelledError("the scenario was cancelled") if task.cancelled() else task.result()


def _test_failure(error: BaseException) -> BaseException:
    """Reraises what must end the whole search: Ctrl-C, a skip, a cancellation, or the failure from pytest-timeout."""
    is_fail = type(error) is pytest.fail.Exception and not re.match(r"Timeout \(?>", str(error))
    if isinstance(error, Exception) or is_fail:
        return error
    raise error


class _Search:
    def __init__(self, cluster: KafkaCluster, options: ExploreOptions) -> None:
        self._cluster = cluster
        self._output: Output = cluster._output
        self._errors: dict[int, BaseException] = {}
        self._step: dict[str, Any] = {}
        self._numbers = count(1)
        self._supervisor: Supervisor | None = None
        self._id = cluster.call(
            "explore", language="python", isTerminal=self._output.is_terminal(), **_arguments(options)
        )
        self._hooks = ExitStack()
        self._hooks.enter_context(without_noise(self._is_caused_by_fault))

    def next_run(self) -> Supervisor | None:
        while True:
            self._step = self._cluster.call("nextRun", id=self._id)
            self._output.write(self._step["output"])
            if self._step["action"] == "run":
                cluster = type(self._cluster)({**self._step["cluster"], "isOfRun": True})
                self._supervisor = Supervisor(cluster, self._describe)
                return self._supervisor
            if self._step["action"] != "wait":
                return None

    def finish_run(self, error: BaseException | None) -> None:
        self._cluster.call("finishRun", id=self._id, error=None if error is None else self._describe(error))
        self._await_service()

    def close(self) -> None:
        with self._hooks:
            with suppress(ClusterError):
                self._output.write(self._cluster.call("stopExploring", id=self._id)["output"])
            self._await_service()

    def verdict(self) -> Exploration:
        step = self._step
        for message in step["warnings"]:
            warnings.warn(message, ExplorationWarning, stacklevel=4)
        if step["action"] == "fail":
            raise ExplorationFailure(step["message"], step.get("replay")) from self._errors.get(step.get("errorId", 0))
        return Exploration(step["tried"], step["skipped"], step["unreached"], step["warnings"], step["report"])

    def _is_caused_by_fault(self, thread: Thread, error: BaseException) -> bool:
        return self._supervisor is not None and self._supervisor.report_thread_error(thread, error)

    def _await_service(self) -> None:
        if self._supervisor is not None:
            self._supervisor.ended.result()

    def _describe(self, error: BaseException) -> object:
        number = next(self._numbers)
        self._errors[number] = error
        return {"id": number, "message": f"{type(error).__name__}: {error}"[:MAX_MESSAGE_LENGTH]}


def _arguments(options: Mapping[str, object]) -> dict[str, object]:
    if unknown := options.keys() - ExploreOptions.__annotations__.keys():
        raise TypeError(f"explore has no option {min(unknown)}; use {', '.join(ExploreOptions.__annotations__)}")
    arguments = {
        re.sub("_(.)", lambda match: match[1].upper(), name): value
        for name, value in options.items()
        if not name.startswith("skip_")
    }
    return {**arguments, "skip": {"types": options.get("skip_types") or [], "groups": options.get("skip_groups") or []}}
