"""Tests with confluent-kafka. The fixture `cluster` is in conftest.py."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Consumer, KafkaException, Producer


def send(producer, *values):
    errors = []
    for value in values:
        producer.produce("orders", value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(30)
    assert errors == [None] * len(values)


def stored(cluster):
    return [record["value"] for record in cluster.call("records", topic="orders")]


def test_a_lost_response_repeats_no_order(cluster):
    fault = cluster.call("addFault", requests="Produce", topic="orders", when="after", times=1)
    send(Producer({**cluster.settings, "enable.idempotence": True}), "lamp")
    assert cluster.call("removeFault", id=fault) == 1
    assert stored(cluster) == ["lamp"]


def test_without_idempotence_it_does(cluster):
    cluster.call("addFault", requests="Produce", topic="orders", when="after", times=1)
    send(Producer(cluster.settings), "lamp")
    assert stored(cluster) == ["lamp", "lamp"]


def test_orders_survive_a_moved_leader_and_a_crash(cluster):
    producer = Producer({**cluster.settings, "enable.idempotence": True})
    send(producer, "lamp")
    leader = cluster.call("moveLeader", topic="orders", partition=0)
    send(producer, "desk")
    cluster.call("killBroker", id=leader)
    send(producer, "chair")
    assert stored(cluster) == ["lamp", "desk", "chair"]


def test_a_group_reads_each_order_once_across_a_rebalance(cluster):
    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "heartbeat.interval.ms": 100}
    consumer = Consumer({**cluster.settings, **settings})
    assignments, billed = [], []
    consumer.subscribe(["orders"], on_assign=lambda _, partitions: assignments.append(partitions))

    def consume_during(method, **arguments):
        with ThreadPoolExecutor() as pool:
            call = pool.submit(cluster.call, method, **arguments)
            while not call.done():
                if (record := consumer.poll(0.05)) is not None:
                    billed.append(record.value())
                    consumer.commit(record, asynchronous=False)
            call.result()

    cluster.call("produce", topic="orders", records=[{"value": "lamp"}])
    consume_during("waitForGroup", id="billing")
    consume_during("rebalance", group="billing")
    cluster.call("produce", topic="orders", records=[{"value": "desk"}])
    consume_during("waitForGroup", id="billing")
    consumer.close()
    assert (billed, len(assignments)) == ([b"lamp", b"desk"], 2)


def test_a_slow_transaction_is_aborted(cluster):
    producer = Producer({**cluster.settings, "transactional.id": "shop", "transaction.timeout.ms": 600_000})
    producer.init_transactions(30)
    producer.begin_transaction()
    send(producer, "lamp")
    cluster.call("advanceTime", ms=3_600_000)
    with pytest.raises(KafkaException, match="fenced|epoch"):
        producer.commit_transaction(30)


def test_a_producer_may_outlive_a_reset(cluster):
    producer = Producer({**cluster.settings, "enable.idempotence": True})
    send(producer, "lamp", "desk")
    cluster.call("reset")
    send(producer, "chair")
    assert stored(cluster) == ["chair"]
