/** Serializers and commands find the registry of three secured brokers, log in there, and outlast the loss of a broker. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { z } from 'zod';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { builtInRegistry } from '../../../src/client/schemas/built-in-registry.ts';
import { findSchemaRegistry } from '../../../src/client/schemas/find-registry.ts';
import { avro, Client, jsonSchema } from '../../../src/index.ts';
import { startSecuredNodes } from '../../harness/sluice/secured-nodes.ts';
import { SCHEMA_REGISTRY } from '../../harness/sluice/test-broker.ts';

const PRODUCERS = 4;
const RECORDS = 200;
const topic = 'orders';

test('concurrent producers, a consumer and the command line use the registry of secured brokers', async (context) => {
  const { nodes, addresses, caFile } = await startSecuredNodes(context, SCHEMA_REGISTRY);
  const tls = { ca: readFileSync(caFile) };
  const login = (username: string) => ({ tls, sasl: { mechanism: 'PLAIN', username, password: 'secret' } as const });
  await using client = new Client({ brokers: addresses, ...login('admin') });
  await client.admin().createTopics([{ name: topic, partitions: 1, replicationFactor: 3 }]);
  const produce = async (number: number): Promise<void> => {
    const fields = [
      { name: 'count', type: 'int' },
      { name: `by${number}`, type: 'int', default: 0 },
    ];
    await using producer = client.producer({ value: avro({ schema: { type: 'record', name: 'Order', fields } }) });
    const send = (count: number) => producer.send({ topic, key: String(number), value: { count } });
    await Promise.all(Array.from({ length: RECORDS }, (_, count) => send(count)));
  };
  await Promise.all(Array.from({ length: PRODUCERS }, (_, number) => produce(number)));

  // Each release adds an optional field, and any of them may register first.
  const releases = Array.from({ length: PRODUCERS }, (_, number) =>
    jsonSchema({ schema: z.object({ count: z.coerce.number(), [`by${number}`]: z.number().optional() }) }),
  );
  await client.admin().createTopics([{ name: 'carts', partitions: 1, replicationFactor: 3 }]);
  await Promise.all(
    releases.map((value) => client.producer({ value }).send({ topic: 'carts', value: { count: '5' } })),
  );

  await using cluster = new Cluster({ bootstrapServers: addresses[0]!, ...login('admin') });
  const registry = (await builtInRegistry(cluster))!;
  await cluster.fetchMetadata([]);
  await nodes.kill(1);
  assert.equal((await registry.versions('orders-value')).length, PRODUCERS, 'another broker answers');
  assert.equal((await registry.versions('carts-value')).length, PRODUCERS);
  await using carts = client.consumer({ until: 'end', offsetReset: 'earliest', value: releases[0]! });
  carts.assign([{ topic: 'carts', partition: 0 }]);
  const values = [];
  for await (const { value } of carts) values.push(value);
  assert.deepEqual(values, Array(PRODUCERS).fill({ count: 5 }));

  await using consumer = client.consumer({ until: 'end', offsetReset: 'earliest', value: avro<{ count: number }>() });
  consumer.assign([{ topic, partition: 0 }]);
  const counts: number[] = Array(PRODUCERS).fill(0);
  for await (const { key, value } of consumer) assert.equal(value!.count, counts[Number(key)]!++);
  assert.deepEqual(counts, Array(PRODUCERS).fill(RECORDS));

  await using stranger = new Client({ brokers: addresses, ...login('shop') });
  const refused = stranger.producer({ value: avro({ schema: '"int"' }) }).send({ topic, value: 1 });
  await assert.rejects(refused, { code: 'REGISTRY_ACCESS_DENIED' });

  const sluice = nodes.command(2, 3);
  const environment = {
    SLUICE_SASL_MECHANISM: 'PLAIN',
    SLUICE_SASL_USERNAME: 'admin',
    SLUICE_SASL_PASSWORD: 'secret',
    SLUICE_SSL_CA_LOCATION: caFile,
  };
  const first = await sluice.output(['consume', topic, '-o', 'start', '-n', '1', '--decode'], { environment });
  assert.match(first, /^\{"count":0,/);
  const named = ['schemas', 'list', '--registry', (await findSchemaRegistry(cluster))!];
  assert.match((await sluice.run(named, { environment })).stderr, /certificate/);
  const trusting = { ...environment, SLUICE_REGISTRY_CA: caFile };
  assert.match(
    (await sluice.run(named, { environment: trusting })).stderr,
    /denied access/,
    'a named registry gets no login',
  );
  const own = { ...trusting, SLUICE_REGISTRY_USERNAME: 'admin', SLUICE_REGISTRY_PASSWORD: 'secret' };
  assert.match(await sluice.output(named, { environment: own }), /orders-value/);
});
