"""A producer that stays open during a reset auto-creates its topic with one partition."""

import pytest
from confluent_kafka import Producer
from pytest_sluice import ClusterError


@pytest.fixture(scope="session")
def producer(kafka_cluster_session):
    return Producer({**kafka_cluster_session.settings, "log_level": 0})


@pytest.mark.parametrize("partitions", [3, 5])
def test_the_next_test_can_create_the_topic(producer, kafka_cluster, partitions):
    if partitions > 3:
        # The producer also asks by itself, at a time of its choosing. The second call follows its bootstrap.
        for _ in range(2):
            producer.list_topics("parcels", 30)
    kafka_cluster.create_topic("parcels", partitions)
    with pytest.raises(ClusterError, match="TOPIC_ALREADY_EXISTS"):
        kafka_cluster.create_topic("parcels")
    # librdkafka can reconnect without reloading its metadata, so only a new client is sure to.
    assert len(Producer(kafka_cluster.settings).list_topics(timeout=30).topics["parcels"].partitions) == partitions
    producer.produce("parcels", "lamp", partition=0)
    producer.flush(30)
    assert len(kafka_cluster.records("parcels")) == 1


def test_a_topic_with_records_is_not_replaced(producer, kafka_cluster):
    producer.produce("parcels", "lamp", partition=0)
    producer.flush(30)
    with pytest.raises(ClusterError, match="TOPIC_ALREADY_EXISTS"):
        kafka_cluster.create_topic("parcels", 3)
