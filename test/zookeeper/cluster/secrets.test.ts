/** Who can read secrets in a real ZooKeeper, and how brokers log in to it with a JAAS file. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { systemRandom } from '../../../src/common/base/random.ts';
import { nodeTransport } from '../../../src/common/network/transport.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { openSession, type SessionOptions } from '../../../src/server/zookeeper/session.ts';
import { CREATOR_AND_READERS, type ZooKeeper } from '../../../src/server/zookeeper/zookeeper.ts';
import { type Ensemble, findZooKeeper, startEnsemble } from '../../harness/kafka/zookeeper.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { type InProcessNodeOptions, startTestBroker } from '../../harness/sluice/test-broker.ts';

const skip = (await findZooKeeper()).reason ?? false;
const dependencies = { clock: systemClock, random: systemRandom, transport: nodeTransport, logger: silentLogger };
const MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
const SECRETS = [
  '/config/users/alice',
  '/config/brokers/1',
  '/config/users',
  '/delegation_token/tokens',
  '/sluice/carried',
];

describe('secrets in ZooKeeper', { skip }, () => {
  let home: string;
  let ensemble: Ensemble;
  const sessions: ZooKeeper[] = [];

  function jaasOption(name: string, text: string): string {
    writeFileSync(join(home, name), text);
    return `-Djava.security.auth.login.config=${join(home, name)}`;
  }

  const loggingIn = (password: string) => ({
    environment: { KAFKA_OPTS: jaasOption('client', `Client { ${MODULE} username="kafka" password="${password}"; };`) },
  });

  function open(root: string, more: Partial<SessionOptions> = {}): ZooKeeper {
    const limits = { sessionTimeoutMs: 30_000, connectionTimeoutMs: 30_000, maxInFlight: 10 };
    sessions.push(openSession({ connect: `${ensemble.connect}/${root}`, ...limits, ...more }, dependencies));
    return sessions.at(-1)!;
  }

  function start(root: string, { config, ...rest }: InProcessNodeOptions) {
    const zooKeeper = { 'zookeeper.connect': `${ensemble.connect}/${root}`, 'zookeeper.set.acl': 'true' };
    return startTestBroker({ ...rest, dataDirectory: join(home, root), config: { ...zooKeeper, ...config } });
  }

  before(async () => {
    home = makeTemporaryDirectory('sluice-zookeeper-secrets');
    const server = jaasOption('server', `Server { ${MODULE} user_kafka="geheim-ä"; };`);
    ensemble = await startEnsemble(1, {
      prefixes: [['env', `JAVA_TOOL_OPTIONS=${server}`]],
      settings: {
        'fips-mode': 'false',
        'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      },
    });
  });

  after(async () => {
    for (const session of sessions) await session.close();
    await ensemble.close();
    rmSync(home, { recursive: true, force: true });
  });

  it('include ACLs, which neither a restarted nor a new broker may ignore by accident', async () => {
    const config = { 'zookeeper.set.acl': 'false', 'super.users': 'User:ANONYMOUS' };
    const refusal = /the cluster has ACLs, but this node would ignore them/;
    {
      const authorizer = { 'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer' };
      await using broker = await start('acls', { config: { ...config, ...authorizer } });
      const sluice = new SluiceCommand({ brokers: `localhost:${broker.port}` });
      await sluice.output(['acls', 'create', '--user', 'alice', '--produce-to', 'orders']);
      const second = { ...config, 'node.id': '2', 'zookeeper.connect': `${ensemble.connect}/acls` };
      await assert.rejects(start('acls-2', { config: second }), refusal);
    }
    await assert.rejects(start('acls', { config }), refusal);
    await (await start('acls', { config: { ...config, 'authorizer.class.name': '' } })).close();
  });

  it('may be in a chroot whose ancestors are read-only', async () => {
    const administrator = open('teams');
    await administrator.createRoot();
    for (const path of ['/kafka', '/open']) await administrator.create(path, Buffer.alloc(0));
    await administrator.setAcl('/', [{ permissions: 1, scheme: 'world', id: 'anyone' }]);
    for (const root of ['teams/kafka', 'teams/open/new/kafka'])
      await (
        await start(root, {
          config: { 'zookeeper.set.acl': 'false' },
        })
      ).close();
    await assert.rejects(open('teams/missing').createRoot(), { reason: 'NO_AUTH', remedy: /administrator/ });
  });

  for (const scheme of ['digest', 'sasl']) {
    it(`are hidden from other clients, even if an earlier release wrote them (${scheme})`, async () => {
      const isSasl = scheme === 'sasl';
      const options = isSasl ? loggingIn('geheim-ä') : { config: { 'sluice.zookeeper.credentials': 'sluice:secret' } };
      const owner = open(
        scheme,
        isSasl ? { login: { username: 'kafka', password: 'geheim-ä' } } : { auth: { scheme, secret: 'sluice:secret' } },
      );
      const stranger = open(scheme);
      const assertHidden = async (): Promise<void> => {
        for (const path of SECRETS) await assert.rejects(stranger.getData(path), { code: 'ZOOKEEPER_NO_AUTH' }, path);
        await stranger.getData('/brokers/ids/1');
      };
      const run = async (port: number, line: string): Promise<string> => {
        const result = await new SluiceCommand({ brokers: `127.0.0.1:${port}` }).run(line.split(' '));
        assert.equal(result.code, 0, result.stderr);
        return result.stdout;
      };
      {
        await using broker = await start(scheme, options);
        await run(broker.port, 'users create alice');
        await run(broker.port, 'config alter broker 1 --set log.retention.ms=1000000');
        await assertHidden();
      }
      for (const path of SECRETS) await owner.setAcl(path, CREATOR_AND_READERS);
      assert.match((await stranger.getData(SECRETS[0]!)).data.toString(), /stored_key/);
      await using broker = await start(scheme, options);
      await assertHidden();
      assert.deepEqual(
        (await owner.getAcl(SECRETS[0]!)).acl.map((entry) => entry.scheme),
        [scheme],
      );
      assert.match(await run(broker.port, 'users list'), /alice/);
    });
  }

  it('a broker with a wrong password does not start', async () => {
    await assert.rejects(start('wrong', loggingIn('wrong')), { code: 'ZOOKEEPER_AUTH_FAILED' });
  });

  it('a session reauthenticates after losing its connection', async () => {
    const owner = open('sasl', { login: { username: 'kafka', password: 'geheim-ä' } });
    await owner.getData(SECRETS[0]!);
    const isLost = new Promise((resolve) => owner.onState(resolve));
    await ensemble.nodes[0]!.kill();
    await isLost;
    await ensemble.nodes[0]!.start();
    await owner.getData(SECRETS[0]!);
  });
});
