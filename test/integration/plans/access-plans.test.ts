/** What the command line and the console say before a change of users or ACLs, on a node of `sluice cluster init`. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import type { User } from '../../../src/tools/console/api/api-types.ts';
import type { Finding } from '../../../src/tools/inspect/checks/findings.ts';
import type { Plan } from '../../../src/tools/inspect/plans/plan.ts';
import { consoleAt } from '../../harness/console/console-client.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { runLines } from '../../harness/security/security-guide.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { unusedConsecutivePorts } from '../../harness/system/ports.ts';

const DENIAL = {
  principal: 'User:ops',
  permission: 'deny',
  operation: 'read',
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: 'hr.*',
  host: '*',
} as const;
const ALTER = {
  ...DENIAL,
  permission: 'allow',
  operation: 'alter',
  resourceType: 'cluster',
  resourceName: 'kafka-cluster',
};

test('ACL and user commands warn about risky changes on a secured node', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const home = nodes.path(0);
  mkdirSync(home);
  const sluice = new SluiceCommand({ cwd: home, configHome: join(home, 'config') });
  const said = async (line: string): Promise<string> => {
    const { code, stderr } = await sluice.run(line.split(' '), { input: 'secret' });
    assert.equal(code, 0, stderr);
    return stderr;
  };
  const port = await unusedConsecutivePorts(4);
  const brokers = `127.0.0.1:${port}`;
  await said(`cluster init --host 127.0.0.1 --port ${port} --http-port ${port + 3}`);
  renameSync(join(home, 'sluice-cluster', 'node-1'), nodes.path(1));
  await nodes.start(1);
  await said('profile use secured');
  await said('users create ops --password-file -');
  await said(`profile create ops --brokers ${brokers} --ca sluice-cluster/admin/ca.pem --user ops --password-file -`);
  const ca = readFileSync(nodes.path(1, 'ca.pem'));
  const passwordFile = join(home, 'sluice-cluster', 'admin', 'password');
  const password = readFileSync(passwordFile, 'utf8').trim();
  const page = consoleAt(`https://127.0.0.1:${port + 3}`, { ca });
  const logIn = (user: string) =>
    page.call('POST', '/api/session', { user, password: user === 'admin' ? password : 'secret' });
  await logIn('admin');
  /** The warnings of a dry run, which must be those of the console. */
  const warnings = async (line: string, method: 'POST' | 'DELETE', path: string, body: object): Promise<string> => {
    const printed = (await said(`${line} --dry-run`)).match(/(?<=^warning: ).*/gm) ?? [];
    assert.deepEqual((await page.call<Plan>(method, `/api/plans/${path}`, body)).warnings, [...printed]);
    return printed.join('\n');
  };

  await context.test(
    'an ACL with a wildcard in its name gets a warning, and the fixes that doctor suggests grant no access',
    async (each) => {
      const line = 'acls create --user ops --topic hr.* --operation read';
      const allowed = { ...DENIAL, permission: 'allow' };
      assert.match(await warnings(line, 'POST', 'acls', allowed), /"hr\.\*", so this ACL allows nothing/);
      assert.match(await said(line), /allows nothing.*\ntry: --topic hr\. --prefixed/);
      await using client = new Client({
        brokers,
        tls: { ca },
        sasl: { mechanism: 'SCRAM-SHA-256', username: 'admin', password },
      });
      const { mock } = each.mock.method(process, 'emitWarning', () => undefined);
      await client.admin().createAcls([{ ...DENIAL, permission: 'allow', operation: 'describeConfigs' }]);
      assert.match(String(mock.calls[0]?.arguments[0]), /allows nothing/);
      await client.admin().createAcls([DENIAL]);
      assert.match(String(mock.calls[1]?.arguments[0]), /denies nothing/);
      const { findings } = await sluice.json<{ findings: Finding[] }>('doctor', ['doctor']);
      for (const command of findings.filter(({ check }) => check === 'acl-name').flatMap(({ commands }) => commands!))
        await runLines(command.replaceAll("'", ''), sluice, home);
      assert.deepEqual(await client.admin().describeAcls(), [
        { ...DENIAL, resourceName: 'hr.', patternType: 'prefixed' },
      ]);
    },
  );

  await context.test('a name with a trailing space gets a warning', async () => {
    assert.match((await sluice.run(['users', 'create', 'ops ', '--dry-run'])).stderr, /a different user from "ops"/);
  });

  await context.test(
    'a user with only the Alter permission can manage users, and is warned before giving up that permission',
    async () => {
      const acl = '--user ops --cluster --operation alter';
      assert.equal(await said(`acls create ${acl}`), '');
      assert.equal(await said('users create guest --profile ops'), '');
      assert.equal(await said('users delete guest --profile ops'), '');
      assert.doesNotMatch(await warnings('users delete admin', 'DELETE', 'users', { name: 'admin' }), /last admin/);
      await logIn('ops');
      assert.match(await warnings(`acls delete ${acl} --profile ops`, 'DELETE', 'acls', ALTER), /lock yourself out/);
      const edit = (operation: string) =>
        page.call<Plan>('POST', '/api/plans/acls', { ...ALTER, operation, replaces: ALTER });
      assert.match((await edit('describe')).warnings!.join(), /lock yourself out/);
      assert.deepEqual((await edit('all')).warnings, []);
      assert.match(await said(`acls delete ${acl} --profile ops`), /lock yourself out/);
      assert.match((await sluice.run(`acls create ${acl} --profile ops`.split(' '))).stderr, /authoriz/i);
    },
  );

  await context.test('the last administrator is listed as a super user, and is warned', async () => {
    await logIn('admin');
    const users = await page.call<User[]>('GET', '/api/users');
    assert.deepEqual(Object.fromEntries(users.map(({ name, isSuperUser }) => [name, isSuperUser])), {
      admin: true,
      ops: false,
    });
    assert.match(await warnings('users create admin', 'POST', 'users', { name: 'admin' }), /Keep the new one/);
    assert.match(
      await warnings('users delete admin', 'DELETE', 'users', { name: 'admin' }),
      /lock yourself out.*\n.*last administrator, admin.*If you are locked out/,
    );
  });

  await context.test('the steps in the manual restore a deleted administrator', async () => {
    assert.match(await said('users delete admin'), /last administrator/);
    assert.notEqual((await sluice.run(['users', 'list'])).code, 0);
    const section = ['runbooks/security-operations.md', 'Reset the admin password with a node certificate'] as const;
    const [onNode, atHome] = blocksOf(...section).map((block) =>
      block.replace(/10\.0\.0\.1:(\d+)/, (_, shown) => `127.0.0.1:${port + Number(shown) - 9092}`),
    );
    writeFileSync(nodes.path(1, 'node.properties'), blocksOf(...section, 'properties')[0]!);
    const printed = await runLines(
      onNode!,
      new SluiceCommand({ cwd: nodes.path(1), configHome: nodes.path(1, 'config') }),
      nodes.path(1),
    );
    writeFileSync(passwordFile, /^admin +\S+ +(\S+)$/m.exec(printed)![1]!);
    await runLines(atHome!, sluice, home);
    assert.match(await sluice.output(['users', 'list']), /^admin /m);
  });
});
