"""The cluster API. Each call is an HTTP request to `sluice test-cluster`, which validates the arguments."""

import asyncio
import json
import re
from base64 import b64encode
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from traceback import walk_tb
from typing import Any, Literal, Unpack, cast
from urllib.parse import urlsplit

from .aio import AsyncKafkaCluster
from .errors import ClusterError as ClusterError
from .explore import Scenario, explore
from .output import Output
from .run import is_service
from .values import (
    Broker,
    DisturbanceAction,
    Encoding,
    Exploration,
    ExploreOptions,
    Isolation,
    NewRecord,
    Receipt,
    Record,
)

# pytest then shows a failed call at the line of the test.
__tracebackhide__ = True

# The cluster itself ends each wait within five minutes.
MAX_CALL_SECONDS = 330


class KafkaCluster:
    """A running test cluster. Methods are thread-safe. Arguments set to None use the cluster's defaults."""

    bootstrap_servers: str
    """`host:port` of all brokers, separated by commas."""
    settings: dict[str, str]
    """Configuration for confluent-kafka: addresses, plus the certificate and credentials for a secured cluster."""
    schema_registry_url: str | None
    """The schema registry URL, or None unless `--schema-registry` is set."""
    aio: AsyncKafkaCluster
    """The same methods as coroutines, for asyncio tests."""

    def __init__(self, addresses: Mapping[str, Any], output: Output | None = None) -> None:
        """Takes the JSON that `sluice test-cluster` prints."""
        self.bootstrap_servers = addresses["bootstrapServers"]
        self.settings = dict(addresses["clientSettings"]["librdkafka"])
        self.schema_registry_url = addresses.get("schemaRegistryUrl")
        self._control_address: str = urlsplit(addresses["controlUrl"]).netloc
        self._headers = {"Authorization": f"Bearer {addresses['controlToken']}", "Content-Type": "application/json"}
        self._output = output or Output()
        self._is_of_run = addresses.get("isOfRun", False)
        self.aio = AsyncKafkaCluster(self)

    def create_topic(
        self,
        topic: str,
        partitions: int | None = None,
        *,
        replication_factor: int | None = None,
        configs: Mapping[str, str] | None = None,
    ) -> None:
        """Creates a topic and waits until its partitions have leaders. Fails if the topic exists."""
        self.call(
            "createTopic",
            topic=topic,
            partitions=partitions,
            replicationFactor=replication_factor,
            configs=dict(configs or {}),
        )

    def produce(self, topic: str, records: Iterable[NewRecord]) -> list[Receipt]:
        """Sends records, and creates the topic if it is missing."""
        encoded = [_in_base64(record) for record in records]
        return cast(list[Receipt], self.call("produce", topic=topic, records=encoded, encoding="base64"))

    def records(self, topic: str, *, encoding: Encoding = "utf8", isolation: Isolation | None = None) -> list[Record]:
        """Reads the committed records of a topic, sorted by partition and offset."""
        return cast(list[Record], self.call("records", topic=topic, encoding=encoding, isolation=isolation))

    def wait_for_records(
        self,
        topic: str,
        count: int = 1,
        *,
        encoding: Encoding = "utf8",
        isolation: Isolation | None = None,
        timeout_ms: int | None = None,
    ) -> list[Record]:
        """Like `records`, but waits until the topic has at least `count` records."""
        records = self.call(
            "waitForRecords", topic=topic, count=count, encoding=encoding, isolation=isolation, timeoutMs=timeout_ms
        )
        return cast(list[Record], records)

    def wait_for_group(
        self, group: str, *, lag: int | None = None, members: int | None = None, timeout_ms: int | None = None
    ) -> None:
        """Waits until a group has committed all records of its topics, or has the given lag or members."""
        self.call("waitForGroup", id=group, lag=lag, members=members, timeoutMs=timeout_ms)

    def wait_for_queue(
        self,
        name: str,
        *,
        delayed: int | None = None,
        retrying: int | None = None,
        group_id: str | None = None,
        timeout_ms: int | None = None,
    ) -> dict[str, Any]:
        """Waits until a queue has had jobs, and all are finished. Returns its description."""
        queue = self.call(
            "waitForQueue", name=name, delayed=delayed, retrying=retrying, groupId=group_id, timeoutMs=timeout_ms
        )
        return cast(dict[str, Any], queue)

    def brokers(self) -> list[Broker]:
        """Lists the brokers. Broker IDs start at 1."""
        return cast(list[Broker], self.call("brokers"))

    def stop_broker(self, broker: int) -> None:
        """Performs a controlled shutdown of the broker, as during a deployment."""
        self.call("stopBroker", id=broker)

    def kill_broker(self, broker: int) -> None:
        """Simulates a broker crash. In-flight requests get no response."""
        self.call("killBroker", id=broker)

    def start_broker(self, broker: int) -> None:
        """Restarts the broker with the same data and address."""
        self.call("startBroker", id=broker)

    def move_leader(self, topic: str, partition: int, broker: int | None = None) -> int:
        """Moves partition leadership, by default to the next broker, and returns the new leader's ID."""
        return cast(int, self.call("moveLeader", topic=topic, partition=partition, id=broker))

    def rebalance(self, group: str) -> None:
        """Triggers a rebalance and waits for the new assignments. Members must be polling in another thread."""
        self.call("rebalance", group=group)

    def add_fault(
        self,
        *,
        requests: str | Sequence[str] | None = None,
        topic: str | None = None,
        partition: int | None = None,
        group: str | None = None,
        client_id: str | None = None,
        broker: int | None = None,
        times: int | None = None,
        when: Literal["before", "after"] | None = None,
        delay_ms: int | None = None,
        error: str | None = None,
        disconnect: bool | None = None,
    ) -> int:
        """Injects a fault that delays matching requests, fails them or drops their responses. Returns its ID."""
        fault = self.call(
            "addFault",
            requests=requests,
            topic=topic,
            partition=partition,
            group=group,
            clientId=client_id,
            broker=broker,
            times=times,
            when=when,
            delayMs=delay_ms,
            error=error,
            disconnect=disconnect,
        )
        return cast(int, fault)

    def wait_for_hits(self, fault: int, count: int = 1, *, timeout_ms: int | None = None) -> int:
        """Waits until a fault has affected `count` requests, and returns its hit count."""
        return cast(int, self.call("waitForHits", id=fault, count=count, timeoutMs=timeout_ms))

    def remove_fault(self, fault: int) -> int:
        """Removes a fault and returns the number of requests it affected."""
        return cast(int, self.call("removeFault", id=fault))

    def disturb(self, *, seed: int | None = None) -> int:
        """Injects production faults that a correct client must tolerate, until `stop_disturbing`. Returns the seed."""
        return cast(int, self.call("disturb", seed=seed))

    def stop_disturbing(self) -> list[DisturbanceAction]:
        """Stops the fault injection started by `disturb` and returns its actions, oldest first."""
        return cast(list[DisturbanceAction], self.call("stopDisturbing"))

    def explore(self, scenario: Scenario, **options: Unpack[ExploreOptions]) -> Exploration:
        """Calls `scenario(cluster, run)` without faults, then once per fault point, each time with a new cluster.

        Raises `ExplorationFailure` for the first failure that a replay confirms.
        """
        return explore(self, scenario, options)

    def advance_time(self, ms: int) -> None:
        """Advances the brokers' clock to trigger delayed jobs, retention, compaction and transaction timeouts."""
        self.call("advanceTime", ms=ms)

    def client_settings(self, user: str | None = None) -> dict[str, dict[str, Any]]:
        """Returns a user's connection settings for each client library, such as `librdkafka`."""
        return cast(dict[str, dict[str, Any]], self.call("clientSettings", user=user))

    def report(self) -> str:
        """Returns a text report of topics, groups, faults and warnings."""
        return cast(str, self.call("report"))

    def keep_topics(self) -> None:
        """Makes later resets recreate the topics that exist now, with their partition counts and configs."""
        self.call("keepTopics")

    def reset(self) -> None:
        """Restores the cluster to its initial state. Addresses do not change."""
        self.call("reset")

    def call(self, name: str, /, **arguments: object) -> Any:
        """Calls any control operation, using the operation and argument names from the HTTP API."""
        if self._is_of_run and is_service.get():
            arguments["fromService"] = True
        try:
            # Unlike urllib, this ignores the proxy of the environment.
            with closing(HTTPConnection(self._control_address, timeout=MAX_CALL_SECONDS)) as connection:
                connection.request("POST", f"/{name}", json.dumps(arguments).encode(), self._headers)
                response = connection.getresponse()
                result = json.load(response)
        except (OSError, HTTPException) as error:
            raise ClusterError("CONNECTION_FAILED", f"the cluster did not respond to {name}: {error}") from None
        except Exception as error:
            if not _is_from_pytest_socket(error):
                raise
            remedy = "Run pytest with --allow-hosts=127.0.0.1, or add that address to the test's allow_hosts marker."
            raise ClusterError("CONNECTION_FAILED", "pytest-socket blocks connections to the cluster", remedy) from None
        if response.status == 200:
            return result
        failure = result["error"]
        if failure["code"] == "REQUEST_TIMED_OUT" and _is_on_event_loop():
            failure["remedy"] = _blocked_loop_remedy(name, failure.get("remedy"))
        raise ClusterError(**failure)


def _is_from_pytest_socket(error: Exception) -> bool:
    # The type does not tell: under `-W error`, it raises a plain UserWarning.
    return any(frame.f_globals.get("__name__") == "pytest_socket" for frame, _ in walk_tb(error.__traceback__))


def _is_on_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def _blocked_loop_remedy(name: str, usual_remedy: str | None) -> str:
    method = re.sub("[A-Z]", lambda capital: f"_{capital[0].lower()}", name)
    remedy = f"This call blocked the event loop, so no other task could run. Use await kafka_cluster.aio.{method}(...)."
    return f"{remedy} If the application runs elsewhere: {usual_remedy}" if usual_remedy else remedy


def _in_base64(record: NewRecord) -> dict[str, object]:
    if not isinstance(record, Mapping) or "value" not in record:
        raise TypeError(f'a record is a dict such as {{"value": "lamp"}}, not {record!r}')
    headers = {name: _base64(value) for name, value in dict(record.get("headers", {})).items()}
    return {**record, "key": _base64(record.get("key")), "value": _base64(record["value"]), "headers": headers}


def _base64(content: str | bytes | None) -> str | None:
    if content is None:
        return None
    return b64encode(content.encode() if isinstance(content, str) else content).decode()
