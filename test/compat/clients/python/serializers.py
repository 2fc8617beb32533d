"""Writes and reads records with Confluent's serializers.

test/harness/clients/serializer-jobs.ts describes the job on stdin and the result on stdout.
"""
import itertools
import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory, timestamp_pb2  # noqa: F401

job = json.load(sys.stdin)
urls = itertools.cycle(job['registries'])
pool = descriptor_pool.Default()
for file in job['descriptors']:
    pool.AddSerializedFile(json_format.ParseDict(file, descriptor_pb2.FileDescriptorProto()).SerializeToString())


def next_registry():
    login = f"{job['username']}:{job['password']}"
    settings = {'url': next(urls), 'basic.auth.user.info': login, 'ssl.ca.location': job['caFile']}
    return SchemaRegistryClient(settings)


def message_class(topic):
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(topic['message']))


def serialize(topic, write, context):
    registry = next_registry()
    mode, value = write['mode'], write['value']
    settings = {'auto.register.schemas': mode == 'register', 'use.latest.version': mode == 'latest'}
    if topic['framing'] == 'header':
        settings['schema.id.serializer'] = header_schema_id_serializer
    if topic['type'] == 'PROTOBUF':
        message = json_format.ParseDict(value, message_class(topic)())
        return ProtobufSerializer(type(message), registry, settings)(message, context)
    name = topic['reference']['name']
    used = Schema(topic['reference']['schema'], topic['type'])
    if mode == 'register':
        registry.register_schema(name, used)
    references = [SchemaReference(name, name, registry.lookup_schema(name, used).version)]
    schema = Schema(topic['schema'], topic['type'], references)
    if topic['type'] == 'AVRO':
        return AvroSerializer(registry, schema, conf=settings)(value, context)
    return JSONSerializer(schema, registry, conf=settings)(value, context)


def deserializer(topic):
    registry = next_registry()
    if topic['type'] == 'AVRO':
        return AvroDeserializer(registry)
    if topic['type'] == 'JSON':
        return JSONDeserializer(None, schema_registry_client=registry)
    read = ProtobufDeserializer(message_class(topic), schema_registry_client=registry)
    return lambda data, context: json_format.MessageToDict(read(data, context))


def raise_if_failed(error, _record=None):
    if error is not None:
        raise KafkaException(error)


connection = {
    'bootstrap.servers': ','.join(job['brokers']),
    'security.protocol': 'SASL_SSL',
    'ssl.ca.location': job['caFile'],
    'sasl.mechanism': 'PLAIN',
    'sasl.username': job['username'],
    'sasl.password': job['password'],
}
producer = Producer(connection)
for topic in job['topics']:
    for write in topic['writes']:
        context = SerializationContext(topic['name'], MessageField.VALUE, [])
        data = serialize(topic, write, context)
        producer.produce(topic['name'], data, write['key'], headers=context.headers, on_delivery=raise_if_failed)
producer.flush()

readers = {topic['name']: deserializer(topic) for topic in job['topics']}
consumer = Consumer({**connection, 'group.id': 'shop-python', 'enable.auto.commit': False})
consumer.assign([TopicPartition(name, 0, OFFSET_BEGINNING) for name in readers])
results = []
while len(results) < sum(topic['count'] for topic in job['topics']):
    record = consumer.poll()
    raise_if_failed(record.error())
    context = SerializationContext(record.topic(), MessageField.VALUE, record.headers())
    value = readers[record.topic()](record.value(), context)
    results.append({'topic': record.topic(), 'key': record.key().decode(), 'value': value})
consumer.close()
json.dump(results, sys.stdout)
