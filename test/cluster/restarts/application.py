"""The application of application.ts with confluent-kafka."""
import itertools
import json
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

SEND_PAUSE_S = 0.1
POLL_PAUSE_S = 0.2
TOPIC_PAUSE_S = 1
KEPT_TOPICS = 2

settings = json.loads(sys.argv[1])
name, security = settings['name'], settings['security']
LOGIN = {
    'bootstrap.servers': settings['bootstrap'],
    'security.protocol': 'SASL_SSL',
    'sasl.mechanisms': security['mechanism'],
    'sasl.username': security['username'],
    'sasl.password': security['password'],
    'ssl.ca.location': security['ca'],
}


def report(line):
    os.write(1, f'{line}\n'.encode())


def attempt(call, action, value=''):
    try:
        action()
    except KafkaException as error:
        report(f'failed {call} {error}')
        return False
    report(f'ok {call} {value}')
    return True


def send(producer, topic, value):
    errors = []
    producer.produce(topic, value, key=value, on_delivery=lambda error, _: errors.append(error))
    while not errors:
        producer.poll(1)
    if errors[0] is not None:
        raise KafkaException(errors[0])


def subscribe(group):
    consumer = Consumer({**LOGIN, 'group.id': group, 'auto.offset.reset': 'earliest', 'enable.auto.commit': False})
    consumer.subscribe([name])
    return consumer


def batches(consumer):
    while True:
        messages = consumer.consume(500, POLL_PAUSE_S)
        for message in messages:
            if message.error():
                report(f'failed consume {message.error()}')
        values = [message.value() for message in messages if not message.error()]
        if values:
            yield values


def produce():
    producer = Producer(LOGIN)
    for number in itertools.count():
        attempt('send', lambda: send(producer, name, str(number)), number)
        time.sleep(SEND_PAUSE_S)


def consume():
    consumer = subscribe(f'{name}-reader')
    for values in batches(consumer):
        for value in values:
            report(f'ok consume {value.decode()}')
        attempt('commit', lambda: commit(consumer))


def commit(consumer):
    for partition in consumer.commit(asynchronous=False):
        if partition.error is not None:
            raise KafkaException(partition.error)


def transact():
    consumer = subscribe(f'{name}-copier')
    producer = Producer({**LOGIN, 'transactional.id': name})
    producer.init_transactions()

    def copy(values):
        producer.begin_transaction()
        for value in values:
            producer.produce(f'{name}-copies', value, key=value)
        offsets = consumer.position(consumer.assignment())
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        producer.commit_transaction()

    for values in batches(consumer):
        if not attempt('transaction', lambda: copy(values)):
            attempt('abort', producer.abort_transaction)


def administer():
    admin, producer = AdminClient(LOGIN), Producer(LOGIN)
    created = []
    for number in itertools.count():
        topic = f'{name}-{number}'
        if attempt('create', lambda: admin.create_topics([NewTopic(topic, 1, 3)])[topic].result()):
            created.append(topic)
            attempt('first-send', lambda: send(producer, topic, 'first'))
        if len(created) > KEPT_TOPICS:
            oldest = created.pop(0)
            attempt('delete', lambda: admin.delete_topics([oldest])[oldest].result())
        time.sleep(TOPIC_PAUSE_S)


def exit_with(failure):
    print(repr(failure.exc_value), file=sys.stderr, flush=True)
    os._exit(1)


threading.excepthook = exit_with
for loop in produce, consume, transact, administer:
    threading.Thread(target=loop).start()
