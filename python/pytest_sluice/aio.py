"""The cluster API for asyncio. A blocking call would stall a service that shares the test's event loop."""

from typing import Unpack

from .explore import AsyncScenario, explore_async
from .threads import awaitable
from .values import Exploration, ExploreOptions
lazy from .cluster import KafkaCluster

__tracebackhide__ = True


class AsyncKafkaCluster:
    """The methods of `KafkaCluster` as coroutines. They work on any asyncio event loop."""

    def __init__(self, cluster: KafkaCluster) -> None:
        self._cluster = cluster
        self.create_topic = awaitable(cluster.create_topic)
        self.produce = awaitable(cluster.produce)
        self.records = awaitable(cluster.records)
        self.wait_for_records = awaitable(cluster.wait_for_records)
        self.wait_for_group = awaitable(cluster.wait_for_group)
        self.wait_for_queue = awaitable(cluster.wait_for_queue)
        self.brokers = awaitable(cluster.brokers)
        self.stop_broker = awaitable(cluster.stop_broker)
        self.kill_broker = awaitable(cluster.kill_broker)
        self.start_broker = awaitable(cluster.start_broker)
        self.move_leader = awaitable(cluster.move_leader)
        self.rebalance = awaitable(cluster.rebalance)
        self.add_fault = awaitable(cluster.add_fault)
        self.wait_for_hits = awaitable(cluster.wait_for_hits)
        self.remove_fault = awaitable(cluster.remove_fault)
        self.disturb = awaitable(cluster.disturb)
        self.stop_disturbing = awaitable(cluster.stop_disturbing)
        self.advance_time = awaitable(cluster.advance_time)
        self.client_settings = awaitable(cluster.client_settings)
        self.report = awaitable(cluster.report)
        self.keep_topics = awaitable(cluster.keep_topics)
        self.reset = awaitable(cluster.reset)
        self.call = awaitable(cluster.call)

    async def explore(self, scenario: AsyncScenario, **options: Unpack[ExploreOptions]) -> Exploration:
        """Like `KafkaCluster.explore`, for a scenario and a service that run on this event loop."""
        return await explore_async(self._cluster, scenario, options)
