// @kafkajs/confluent-schema-registry.
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry');
const { agent, job, nextRegistryUrl, runJob } = require('./run-job.js');

function nextRegistry() {
  return new SchemaRegistry({
    host: nextRegistryUrl(),
    auth: { username: job.username, password: job.password },
    agent,
  });
}

async function schemaIdOf(registry, { name, type, schema, reference }, mode) {
  const subject = `${name}-value`;
  if (mode === 'latest') return registry.getLatestSchemaId(subject);
  await registry.register({ type, schema: reference.schema }, { subject: reference.name });
  const references = [{ name: reference.name, subject: reference.name, version: 1 }];
  return (await registry.register({ type, schema, references }, { subject })).id;
}

async function serialize(topic, { mode, value }) {
  const registry = nextRegistry();
  return registry.encode(await schemaIdOf(registry, topic, mode), value);
}

function deserializer() {
  const registry = nextRegistry();
  return (data) => registry.decode(data);
}

runJob({ name: 'kafkajs', serialize, deserializer });
