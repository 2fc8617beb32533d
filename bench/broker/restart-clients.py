"""A light load with the default settings of librdkafka: an idempotent producer, a consumer group, and an admin client.

usage: restart-clients.py BOOTSTRAP TOPIC

Prints `ready` when a record of each partition has been consumed. When its input ends, it prints the longest time since then
from a send to its acknowledgement in milliseconds, and the number of failed operations. Their errors go to standard error.
"""
import itertools
import os
import select
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

SEND_PAUSE_S = 0.005
TOPIC_PAUSE_S = 0.5
FLUSH_S = 60

bootstrap, topic = sys.argv[1:]
options = {'bootstrap.servers': bootstrap, 'log_level': 0}
ready, ending = threading.Event(), threading.Event()
waits, errors = [0], []


def consume():
    consumer = Consumer({**options, 'group.id': topic, 'auto.offset.reset': 'earliest'})
    consumer.subscribe([topic])
    unseen = set(range(partitions))
    while True:
        message = consumer.poll()
        if message.error():
            errors.append(message.error())
            continue
        unseen.discard(message.partition())
        if not unseen and not ready.is_set():
            ready.set()
            print('ready', flush=True)


def administer():
    admin = AdminClient(options)
    ready.wait()
    for number in itertools.count():
        name = f'{topic}-{number}'
        try:
            admin.create_topics([NewTopic(name, 1, 3)])[name].result()
            time.sleep(TOPIC_PAUSE_S)
            admin.delete_topics([name])[name].result()
        except KafkaException as error:
            errors.append(error)
        if ending.wait(TOPIC_PAUSE_S):
            return


def delivered(error, message):
    if error:
        errors.append(error)
    elif message.value() == b'measured':
        waits.append(message.latency())


producer = Producer({**options, 'enable.idempotence': True})
partitions = len(producer.list_topics(topic).topics[topic].partitions)
threading.Thread(target=consume, daemon=True).start()
administration = threading.Thread(target=administer)
administration.start()
for sent in itertools.count():
    producer.produce(topic, 'measured' if ready.is_set() else 'early', partition=sent % partitions, on_delivery=delivered)
    producer.poll(0)
    if select.select([sys.stdin], [], [], SEND_PAUSE_S)[0]:
        break
ending.set()
errors += ['a record was not acknowledged'] * producer.flush(FLUSH_S)
administration.join()
for error in errors:
    print(f'  failed: {error}', file=sys.stderr, flush=True)
print(max(waits) * 1000, len(errors), flush=True)
os._exit(0)
