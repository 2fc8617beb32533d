"""Starts an image with the Kafka module of Testcontainers, and prints a record that went through it.

Arguments: the image, and `kraft` or `default`.
"""
import sys

from confluent_kafka import Consumer, Producer
from testcontainers.community.kafka import KafkaContainer

image, mode = sys.argv[1:]
container = KafkaContainer(image)
if mode == "kraft":
    container.with_kraft()
container.start()

config = {"bootstrap.servers": container.get_bootstrap_server()}
producer = Producer(config)
producer.produce("greetings", "hello")
producer.flush()
consumer = Consumer({**config, "group.id": "test", "auto.offset.reset": "earliest"})
consumer.subscribe(["greetings"])
print(consumer.poll().value().decode())
consumer.close()
