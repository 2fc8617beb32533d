/** `sluice acls create` and the console with a rule that no client can match. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { openConsole } from '../../harness/console/console-client.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

test('acls create claims a loss of access exactly for the deny ACLs that match, and rejects or warns about the others', async () => {
  const broker = await startTestBroker({
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    },
  });
  await using _ = { [Symbol.asyncDispose]: () => broker.close() };
  const sluice = new SluiceCommand({ brokers: `127.0.0.1:${broker.port}` });
  const run = (line: string) => sluice.run(line.split(' '), { input: 'lamp\n' });
  await run('acls create --user * --topic * --operation all');
  for (const [index, [flags, warning]] of (
    [
      ['--user ANONYMOUS --host localhost', /host "localhost" matches no client/],
      ['--user ANONYMOUS --host 127.0.0.*', /Use an IP address, a CIDR range/],
      ['--user * --host localhost', /matches no client/],
      ['--user user:ANONYMOUS', /use User:ANONYMOUS/],
      ['--user Group:ANONYMOUS', /every principal has the type User/],
      ['--user ANON*', /matches only a literal \*/],
      ['--user ANONYMOUS --host 127.0.0.1'],
      ['--user ANONYMOUS --host 127.0.0.0/8'],
      ['--user User:ANONYMOUS --host *'],
    ] as const
  ).entries()) {
    const topic = `topic-${index}`;
    await run(`topics create ${topic}`);
    const { code, stderr } = await run(`acls create --deny --topic ${topic} --operation write ${flags}`);
    assert.equal(code, /localhost|0\.\*|user:/.test(flags) ? 2 : 0, stderr);
    assert.match(stderr, warning ?? /can no longer write/);
    assert.doesNotMatch(stderr, warning ? /can no longer|blocks every/ : /matches/);
    await eventually(async () => assert.equal((await run(`produce ${topic}`)).code, warning ? 0 : 1, flags));
  }
  const literal = await run('acls create --deny --user ANONYMOUS --topic hr.* --operation write');
  assert.equal(literal.code, 2);
  assert.match(literal.stderr, /denies nothing.*\ntry: --topic hr\. --prefixed/);
  assert.doesNotMatch((await run('acls list')).stdout, /hr\.|localhost|user:/);
  await run('acls delete --user * --topic * --operation all --yes');
  for (const user of ['*.shop.example', 'Group:devs'])
    await run(`acls create --user ${user} --topic topic-0 --operation write`);
  const deletion = await run('acls delete --user *.shop.example --topic topic-0 --operation write --dry-run');
  assert.match(deletion.stderr, /User:\*\.shop\.example can no longer write/);
});

test('the console rejects a deny ACL that matches nothing, and keeps the ACL that it would replace', async () => {
  await using broker = await startTestBroker({
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    },
  });
  await using page = await openConsole({ bootstrapServers: `127.0.0.1:${broker.port}` });
  const acl = {
    principal: 'User:bob',
    permission: 'deny',
    operation: 'read',
    host: '*',
    resourceType: 'topic',
    resourceName: 'hr.',
    patternType: 'prefixed',
  };
  await page.call('POST', '/api/acls', acl);
  for (const change of [{ resourceName: 'hr.*' }, { principal: 'user:bob' }, { host: 'localhost' }]) {
    for (const path of ['/api/plans/acls', '/api/acls'])
      assert.equal(await page.failure('POST', path, { ...acl, ...change, replaces: acl }), 'INVALID_ARGUMENT');
  }
  assert.deepEqual(await page.call('GET', '/api/acls'), [acl]);
});
