"""A member of a share group that reports each delivery. It leaves the group on SIGTERM.

usage: share_worker.py '{"address", "group", "topic", "mechanism", "username", "password", "ca"}'

It rejects a record whose value begins with "bad", releases one that begins with "flaky" at its first delivery, and accepts all
others. Each line of output has the value, the delivery count and "accept", "release" or "reject". It is printed before the
acknowledgement is sent.
"""
import json
import signal
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer

POLL_S = 0.2


def decide(value, delivery_count):
    if value.startswith('bad'):
        return 'reject'
    return 'release' if value.startswith('flaky') and delivery_count == 1 else 'accept'


def main(options):
    signals = []
    signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
    consumer = ShareConsumer({
        'bootstrap.servers': options['address'],
        'group.id': options['group'],
        'client.id': 'python',
        'log_level': 2,
        'share.acknowledgement.mode': 'explicit',
        'security.protocol': 'SASL_SSL',
        'sasl.mechanism': options['mechanism'],
        'sasl.username': options['username'],
        'sasl.password': options['password'],
        'ssl.ca.location': options['ca'],
    })
    consumer.subscribe([options['topic']])
    while not signals:
        messages = consumer.poll(POLL_S)
        for message in messages:
            value = message.value().decode()
            decision = decide(value, message.delivery_count())
            print(value, message.delivery_count(), decision, flush=True)
            consumer.acknowledge(message, AcknowledgeType[decision.upper()])
        if len(messages) > 0:
            consumer.commit_sync()
    consumer.close()


main(json.loads(sys.argv[1]))
