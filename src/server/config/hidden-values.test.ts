import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadBrokerConfig } from './load-broker-config.ts';

function rejectionOf(...lines: string[]): string {
  try {
    loadBrokerConfig({ file: { path: 'f', text: lines.join('\n') } });
  } catch (error) {
    return (error as Error).message;
  }
  assert.fail('the file was accepted');
}

test('a missing continuation backslash is reported by line and option, without the secret text', () => {
  for (const lines of [
    ['sasl.jaas.config=a.b.PlainLoginModule required', '  user_alice="Kx81";'],
    ['listener.name.a.plain.sasl.jaas.config=', 'a.b.PlainLoginModule required username="a" \\', 'password="Kx81";'],
    ['ssl.keystore.key=-----BEGIN PRIVATE KEY-----', 'Kx81AAAA', '', 'Kx81\\uBBBB==', '-----END PRIVATE KEY-----'],
  ]) {
    const message = rejectionOf(...lines);
    assert.doesNotMatch(message, /Kx81/);
    assert.ok(message.startsWith(`${lines[0]!.split('=')[0]}: the next line is not an option`), message);
    assert.match(message, /backslash \(f:2\)/);
  }
});

test('a misspelled option after a password is still reported, and an unknown option does not reveal a password', () => {
  assert.match(rejectionOf('ssl.key.password=a', 'num.partitionz=3'), /^num\.partitionz=3: /);
  assert.doesNotMatch(rejectionOf('sasl.jaas.config=a.B required', 'oauth.client.id="a"', 'b="Kx81";'), /Kx81/);
  assert.doesNotMatch(rejectionOf('ssl.client.auth=required \\', 'ssl.keystore.password=Kx81'), /Kx81/);
  assert.doesNotMatch(rejectionOf('login=a.b.Module required password="Kx81";'), /Kx81/);
});
