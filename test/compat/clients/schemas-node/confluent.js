// Confluent's serializers for JavaScript.
const protobuf = require('@bufbuild/protobuf');
const { FileDescriptorProtoSchema, file_google_protobuf_timestamp } = require('@bufbuild/protobuf/wkt');
const confluent = require('@confluentinc/schemaregistry');
const { agent, job, nextRegistryUrl, runJob } = require('./run-job.js');

const SERIALIZERS = {
  AVRO: [confluent.AvroSerializer, confluent.AvroDeserializer],
  JSON: [confluent.JsonSerializer, confluent.JsonDeserializer],
  PROTOBUF: [confluent.ProtobufSerializer, confluent.ProtobufDeserializer],
};
const files = job.descriptors.map((file) => protobuf.fromJson(FileDescriptorProtoSchema, file));
const messages = protobuf.createFileRegistry(
  files.at(-1),
  (name) => files.find((file) => file.name === name) ?? file_google_protobuf_timestamp,
);

function nextRegistry() {
  return new confluent.SchemaRegistryClient({
    baseURLs: [nextRegistryUrl()],
    basicAuthCredentials: { credentialsSource: 'USER_INFO', userInfo: `${job.username}:${job.password}` },
    createAxiosDefaults: { httpsAgent: agent, proxy: false },
  });
}

/** For Avro and JSON, the serializers take no schema. They derive one from the value, or use one of the registry. */
async function schemaIdOf(registry, { name, type: schemaType, schema, reference }, mode) {
  const used = { schemaType, schema: reference.schema };
  if (mode === 'register') await registry.register(reference.name, used);
  const version = await registry.getVersion(reference.name, used);
  const info = { schemaType, schema, references: [{ name: reference.name, subject: reference.name, version }] };
  return mode === 'register' ? registry.register(`${name}-value`, info) : registry.getId(`${name}-value`, info);
}

async function serialize(topic, { mode, value }, headers) {
  const registry = nextRegistry();
  const settings = { autoRegisterSchemas: mode === 'register', useLatestVersion: mode === 'latest', validate: true };
  if (topic.framing === 'header') settings.schemaIdSerializer = confluent.HeaderSchemaIdSerializer;
  if (topic.type !== 'PROTOBUF' && topic.schema !== undefined && mode !== 'latest') {
    const id = await schemaIdOf(registry, topic, mode);
    // A header needs the GUID, which comes with a version.
    Object.assign(settings, topic.framing === 'header' ? { useLatestVersion: true } : { useSchemaId: id });
    settings.autoRegisterSchemas = false;
  }
  const serializer = new SERIALIZERS[topic.type][0](registry, confluent.SerdeType.VALUE, settings);
  if (topic.type !== 'PROTOBUF') return serializer.serialize(topic.name, value, headers);
  const message = messages.getMessage(topic.message);
  serializer.registry.add(message);
  return serializer.serialize(topic.name, protobuf.fromJson(message, value), headers);
}

function deserializer(topic) {
  const reader = new SERIALIZERS[topic.type][1](nextRegistry(), confluent.SerdeType.VALUE, { validate: true });
  return async (data, headers) => {
    const value = await reader.deserialize(topic.name, data, headers);
    return topic.type === 'PROTOBUF' ? protobuf.toJson(messages.getMessage(value.$typeName), value) : value;
  };
}

runJob({ name: 'confluent', serialize, deserializer });
