import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SluiceError } from '../../common/base/errors.ts';
import { parseListeners } from '../config/listeners.ts';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import { checkConfiguration } from './check-start.ts';

const MAP = 'listener.security.protocol.map';
const SECURED = {
  listeners: 'SASL_SSL://:9092,CONTROLLER://:9093',
  'controller.listener.names': 'CONTROLLER',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
};

const DEDICATED = {
  listeners: 'CONTROLLER://:9093',
  'node.id': '1',
  'process.roles': 'controller',
  'controller.quorum.voters': '1@kafka:9093',
};

const configWith = (more: Record<string, string>) => loadBrokerConfig({ overrides: { ...SECURED, ...more } });

function refusal(more: Record<string, string>): SluiceError | undefined {
  const config = configWith(more);
  try {
    checkConfiguration(config);
    return undefined;
  } catch (error) {
    return error as SluiceError;
  }
}

test('a secured node rejects an unmapped controller listener, and prints a map that changes no protocol', () => {
  const cases: [Record<string, string>, string][] = [
    [{}, 'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT'],
    [
      { listeners: 'A://:1,B://:2,CONTROLLER://10.0.0.1:3', [MAP]: 'a:SSL, B:SASL_SSL', 'ssl.client.auth': 'required' },
      'A:SSL,B:SASL_SSL,CONTROLLER:PLAINTEXT',
    ],
    [
      { listeners: 'A://:1,C://:2,D://kafka:3', 'controller.listener.names': 'C,D', [MAP]: 'A:SASL_SSL' },
      'A:SASL_SSL,C:PLAINTEXT,D:PLAINTEXT',
    ],
    [
      { listeners: 'A://:1,PLAINTEXT://localhost:2,CONTROLLER://:3', [MAP]: 'A:SASL_SSL,PLAINTEXT:PLAINTEXT' },
      'A:SASL_SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    ],
  ];
  for (const [options, map] of cases) {
    const error = refusal(options);
    assert.match(String(error?.message), /anyone could change the cluster through the controller listener/);
    assert.equal(error!.remedy!.split(' ').at(-1), `${MAP}=${map}`);
    assert.equal(refusal({ ...options, [MAP]: map }), undefined);
    assert.deepEqual(parseListeners(configWith({ ...options, [MAP]: map })), parseListeners(configWith(options)));
  }
});

test('a dedicated controller rejects an unmapped listener if its options show a secured cluster', () => {
  const signs: Record<string, string>[] = [
    { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' },
    { 'ssl.keystore.location': 'node.pem' },
    { 'listener.name.controller.plain.sasl.jaas.config': 'PlainLoginModule required user_node="secret";' },
    { [MAP]: 'CLIENT:SASL_SSL,CONTROLER:SSL' },
  ];
  for (const sign of signs) {
    const { message, remedy } = refusal({ ...DEDICATED, ...sign })!;
    assert.match(message, /anyone could change the cluster/);
    assert.equal(refusal({ ...DEDICATED, ...sign, [MAP]: remedy!.split('=').at(-1)! }), undefined);
  }
});

test('an unmapped controller listener is allowed on loopback, beside an open listener, and without security options', () => {
  const allowed: Record<string, string>[] = [
    { listeners: 'SASL_SSL://:9092,CONTROLLER://localhost:9093' },
    { listeners: 'SASL_SSL://:9092,CONTROLLER://[::1]:9093' },
    { listeners: 'SASL_SSL://:9092,PLAINTEXT://:9094,CONTROLLER://:9093' },
    { listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://:9093' },
    { listeners: 'SSL://:9092,CONTROLLER://:9093', 'ssl.client.auth': 'requested' },
    { listeners: 'SASL_SSL://:9092', 'process.roles': 'broker', 'controller.quorum.voters': '7@kafka:9093' },
    DEDICATED,
    { ...DEDICATED, [MAP]: 'INTERNAL:PLAINTEXT,SSL:SSL' },
    { ...DEDICATED, [MAP]: 'CLIENT:SASL_SSL', listeners: 'CONTROLLER://localhost:9093' },
  ];
  for (const options of allowed) assert.equal(refusal({ 'node.id': '1', ...options }), undefined, options['listeners']);
});

test('ssl.client.auth=required is rejected if it applies to no listener, and both remedies work', () => {
  const required = { listeners: 'SASL_SSL://:1', 'ssl.client.auth': 'required', 'node.id': '1' };
  const withInternal = { listeners: 'CLIENT://:1,INTERNAL://:2', [MAP]: 'CLIENT:SASL_SSL,INTERNAL:SSL' };
  const rejected: Record<string, string>[] = [
    {},
    { listeners: 'A://:1,B://:2', [MAP]: 'A:SASL_SSL,B:SASL_SSL' },
    { ...withInternal, 'listener.name.internal.ssl.client.auth': 'required' },
  ];
  for (const options of rejected) {
    const { message, remedy } = refusal({ ...required, ...options })!;
    assert.match(message, /applies to no listener/);
    for (const sentence of remedy!.split('. ')) {
      const lines = Object.fromEntries(sentence.match(/\S+=\w+/g)!.map((line) => line.split('=')));
      assert.equal(refusal({ ...required, ...options, ...lines }), undefined, sentence);
    }
  }
  const allowed: Record<string, string>[] = [
    withInternal,
    { 'ssl.client.auth': 'requested' },
    { listeners: 'SASL_PLAINTEXT://:1' },
    { 'listener.name.sasl_ssl.ssl.client.auth': 'none' },
    {
      [MAP]: 'SASL_SSL:SASL_SSL,CONTROLLER:SSL',
      'process.roles': 'broker',
      'controller.quorum.voters': '7@kafka:9093',
    },
  ];
  for (const options of allowed) assert.equal(refusal({ ...required, ...options }), undefined, JSON.stringify(options));
});

test('a node that authenticates clients and names super users needs an explicit authorizer.class.name', () => {
  const named = { 'super.users': 'User:ANONYMOUS; User:admin', [MAP]: 'A:SASL_SSL,B:SSL,C:PLAINTEXT,CONTROLLER:SSL' };
  const rejected: Record<string, string>[] = [
    { listeners: 'A://:1' },
    { listeners: 'A://localhost:1' },
    { listeners: 'C://:1,A://:2' },
    { listeners: 'B://:1', 'ssl.client.auth': 'required' },
    { listeners: 'B://:1', 'ssl.client.auth': 'requested' },
    { ...DEDICATED, 'ssl.client.auth': 'required' },
  ];
  for (const each of rejected) {
    const options = { ...named, ...each };
    assert.match(String(refusal(options)?.message), /every other user would have full access/, each['listeners']);
    for (const name of ['', 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'])
      assert.equal(refusal({ ...options, 'authorizer.class.name': name }), undefined);
    for (const users of ['', 'User:ANONYMOUS']) assert.equal(refusal({ ...options, 'super.users': users }), undefined);
  }
  for (const listeners of ['B://:1', 'C://:1']) assert.equal(refusal({ ...named, listeners }), undefined);
});
