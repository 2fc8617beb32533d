"""Producers and consumers with confluent-kafka that print what they do, in the format of checker/history.ts.

usage: workload.py ROLE JSON

Roles:
  produce  sends values
  read     reads all partitions from their start, without a group
  fresh    like read, but exits at the end offsets that it found at the start
  member   reads as a member of a group, and commits what it has printed

The JSON object has bootstrap, topic, partitions and process. Producers also need first (the first value, from which they
count up) and rate (values per second), members group and protocol. When stdin is closed, the program finishes its requests
and exits. Set CLIENT_LOGS=DIRECTORY to keep the client's debug log.
"""
import json
import logging
import logging.handlers
import os
import select
import sys
import time

from confluent_kafka import (
    OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition)

FLUSH_S = 90
BURST_S = 0.01
BATCH = 500
POLL_S = 0.1
METADATA_MAGIC = b'CGMDv2:'
# Recommended settings for clients of a cluster with failovers, the same for every system under test.
RESILIENT = {
    'reconnect.backoff.ms': 20,
    'reconnect.backoff.max.ms': 200,
    'retry.backoff.ms': 20,
    'retry.backoff.max.ms': 100,
    'topic.metadata.refresh.interval.ms': 2000,
    'topic.metadata.refresh.fast.interval.ms': 50,
    'socket.connection.setup.timeout.ms': 1000,
    'socket.timeout.ms': 5000,
    'log_level': 0,
}
# The library's own values, for producers with bulkBytes.
BULK = {
    'max.in.flight.requests.per.connection': 5,
    'request.timeout.ms': 30_000,
    'socket.timeout.ms': 60_000,
    'socket.connection.setup.timeout.ms': 30_000,
}
DEBUG_CONTEXTS = 'broker,topic,metadata,cgrp,eos,protocol'
LOG_BYTES = 64 * 1024 * 1024
# Errors after which the record is certainly not written.
CERTAIN_FAILURES = {KafkaError.MSG_SIZE_TOO_LARGE, KafkaError._PURGE_QUEUE, KafkaError._UNKNOWN_PARTITION}


def now():
    return time.monotonic_ns() // 1000


class HistoryWriter:
    def __init__(self, settings):
        self.process = settings['process']

    def write(self, kind, **more):
        sys.stdout.write(json.dumps({'type': kind, 'at': now(), 'process': self.process, **more}, separators=(',', ':')) + '\n')

    def note(self, what, **more):
        self.write('note', note=what, **more)
        sys.stdout.flush()


class EpochBumpHandler(logging.Handler):
    """Records why the client gave its producer a new epoch, after which brokers cannot detect earlier duplicates."""

    def __init__(self, writer):
        super().__init__()
        self.writer = writer

    def emit(self, record):
        message = record.getMessage()
        if message.startswith('DRAIN') and 'Beginning' in message:
            self.writer.note('new producer epoch', reason=message)


def logger_of(writer):
    logger = logging.getLogger(writer.process)
    logger.setLevel(logging.DEBUG)
    logger.propagate = False
    directory = os.environ.get('CLIENT_LOGS')
    if directory:
        file = logging.handlers.RotatingFileHandler(
            os.path.join(directory, writer.process + '.log'), maxBytes=LOG_BYTES, backupCount=2)
        file.setFormatter(logging.Formatter('%(asctime)s %(message)s'))
        logger.addHandler(file)
    return logger


def debug_settings(contexts=()):
    """Returns settings to log these debug contexts, or all useful ones if the log is kept."""
    if os.environ.get('CLIENT_LOGS'):
        return {'debug': DEBUG_CONTEXTS, 'log_level': 7}
    return {'debug': ','.join(contexts), 'log_level': 7} if contexts else {}


def input_ended():
    return bool(select.select([sys.stdin], [], [], 0)[0])


def security_settings(settings):
    security = settings.get('security')
    if security is None:
        return {}
    return {
        'security.protocol': 'SASL_SSL',
        'sasl.mechanisms': security['mechanism'],
        'sasl.username': security['username'],
        'sasl.password': security['password'],
        'ssl.ca.location': security['ca'],
    }


def produce(settings, writer):
    topic, partitions, rate = settings['topic'], settings['partitions'], settings['rate']
    completed = {'ok': [], 'info': [], 'fail': []}

    def delivered(error, message):
        value = int(message.value().split(b' ', 1)[0])
        if error is None:
            completed['ok'].append((message.partition(), message.offset(), value))
            return
        kind = 'fail' if error.code() in CERTAIN_FAILURES else 'info'
        completed[kind].append((message.partition(), None, value))
        writer.note('send failed', error=error.name())

    def write_completed():
        for kind, sends in completed.items():
            if sends:
                writer.write(kind, sends=sends)
                completed[kind] = []

    logger = logger_of(writer)
    logger.addHandler(EpochBumpHandler(writer))
    producer = Producer({
        **RESILIENT,
        **debug_settings(['eos']),
        **security_settings(settings),
        'bootstrap.servers': settings['bootstrap'],
        'client.id': writer.process,
        'acks': 'all',
        'enable.idempotence': True,
        # With several requests in flight, librdkafka can write duplicates: the first is written but not acknowledged
        # yet, the second is rejected, the third is out of order, and librdkafka sends all of them again in a new epoch.
        'max.in.flight.requests.per.connection': 1,
        'linger.ms': 2,
        'request.timeout.ms': 5000,
        'message.timeout.ms': 300_000,
        'queue.buffering.max.messages': 100_000,
        'compression.type': settings.get('compression', 'none'),
        'error_cb': lambda error: writer.note('fatal', error=error.name()) if error.fatal() else None,
        **(BULK if 'bulkBytes' in settings else {}),
    }, logger=logger)
    lengths = [settings['bulkBytes'] // 2] * 4 if 'bulkBytes' in settings else (3, 20, 60, 200)
    padding = [b' ' + os.urandom(length).hex().encode() for length in lengths]
    value = settings['first']
    since = time.monotonic()
    due_values = 0.0
    while not input_ended():
        # Measure the time, because `poll` returns early after a delivery.
        now_s = time.monotonic()
        due_values += rate * (now_s - since)
        since = now_s
        burst = []
        while due_values >= 1:
            burst.append((value % partitions, None, value))
            value += 1
            due_values -= 1
        if burst:
            writer.write('invoke', sends=burst)
            for partition, _, number in burst:
                send(producer, topic, partition, b'%d' % number + padding[number % 4], delivered)
        producer.poll(BURST_S)
        write_completed()
        sys.stdout.flush()
    until = time.monotonic() + FLUSH_S
    while len(producer) > 0 and time.monotonic() < until:
        producer.poll(0.05)
        write_completed()
        sys.stdout.flush()
    write_completed()
    writer.note('producer ended', sent=value - settings['first'], unfinished=len(producer))


def send(producer, topic, partition, value, delivered):
    while True:
        try:
            producer.produce(topic, partition=partition, value=value, on_delivery=delivered)
            return
        except BufferError:
            producer.poll(0.05)


def consumer_settings(settings, writer):
    return {
        **RESILIENT,
        **debug_settings(),
        **security_settings(settings),
        'bootstrap.servers': settings['bootstrap'],
        'client.id': writer.process,
        'group.id': settings.get('group', writer.process),
        'enable.auto.commit': False,
        'isolation.level': 'read_committed',
        'fetch.wait.max.ms': 100,
        'fetch.error.backoff.ms': 20,
    }


def write_polled(messages, writer, reached=None):
    """Collects the offsets at which partitions end in `reached`. The last offset may be a transaction marker."""
    polls = []
    for message in messages:
        if message.error() is not None and message.error().code() == KafkaError._PARTITION_EOF:
            reached[message.partition()] = message.offset()
        elif message.error() is not None:
            writer.note('read failed', error=message.error().name(), partition=message.partition())
        else:
            polls.append((message.partition(), message.offset(), int(message.value().split(b' ', 1)[0])))
    if polls:
        writer.write('ok', polls=polls)
    sys.stdout.flush()
    return polls


def read(settings, writer, ends=None):
    """Reads to the current end offsets if `ends` is a dict, otherwise until stdin is closed."""
    consumer = Consumer({
        **consumer_settings(settings, writer),
        'auto.offset.reset': 'error',
        'enable.partition.eof': ends is not None,
    }, logger=logger_of(writer))
    partitions = list(range(settings['partitions']))
    writer.write('assign', partitions=partitions)
    consumer.assign([TopicPartition(settings['topic'], each, OFFSET_BEGINNING) for each in partitions])
    if ends is not None:
        ends = {each: end_of(consumer, settings['topic'], each) for each in partitions}
    reached = {}
    while not input_ended():
        write_polled(consumer.consume(BATCH, POLL_S), writer, reached)
        if ends is not None and all(reached.get(each, 0) >= end for each, end in ends.items()):
            writer.write('fresh', partitions=partitions)
            break
    consumer.close()


def end_of(consumer, topic, partition):
    while True:
        try:
            return consumer.get_watermark_offsets(TopicPartition(topic, partition), timeout=5)[1]
        except KafkaException:
            if input_ended():
                return 0


def generation(consumer):
    """Returns the generation, which the client exposes only in the metadata for transactional producers."""
    metadata = consumer.consumer_group_metadata()
    start = len(METADATA_MAGIC)
    if not metadata.startswith(METADATA_MAGIC):
        return None
    return int.from_bytes(metadata[start:start + 4], sys.byteorder, signed=True)


def member(settings, writer):
    consumer = Consumer({
        **consumer_settings(settings, writer),
        'auto.offset.reset': 'earliest',
        'group.protocol': settings.get('protocol', 'classic'),
        **({'session.timeout.ms': 6000, 'heartbeat.interval.ms': 500} if settings.get('protocol', 'classic') == 'classic' else {}),
    }, logger=logger_of(writer))

    def assigned(client, partitions):
        known = generation(client)
        more = {} if known is None or known < 0 else {'generation': known}
        writer.write('assign', partitions=[each.partition for each in partitions], group=settings['group'], **more)

    consumer.subscribe([settings['topic']], on_assign=assigned)
    while not input_ended():
        polls = write_polled(consumer.consume(BATCH, POLL_S), writer)
        if not polls:
            continue
        next_offsets = {}
        for partition, offset, _ in polls:
            next_offsets[partition] = offset + 1
        try:
            consumer.commit(
                offsets=[TopicPartition(settings['topic'], each, offset) for each, offset in next_offsets.items()],
                asynchronous=False)
        except KafkaException as error:
            # The member was fenced or lost its connection, so another member reads these records again.
            writer.note('commit failed', error=error.args[0].name())
    consumer.close()
    writer.note('member ended')


def main():
    role, settings = sys.argv[1], json.loads(sys.argv[2])
    writer = HistoryWriter(settings)
    if role == 'produce':
        produce(settings, writer)
    elif role == 'read':
        read(settings, writer)
    elif role == 'fresh':
        read(settings, writer, ends={})
    else:
        member(settings, writer)
    sys.stdout.flush()


if __name__ == '__main__':
    main()
