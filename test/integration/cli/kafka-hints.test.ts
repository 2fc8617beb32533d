/** Pastes the commands that the CLI suggests for those of Kafka's tools. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { TRANSLATIONS } from '../../../src/tools/cli/foreign-commands.test-support.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { argumentsOf } from '../../harness/sluice/suggestions.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const CONFIG = {
  'offsets.topic.num.partitions': '1',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};
const home = makeTemporaryDirectory('sluice-hints');
let broker: Awaited<ReturnType<typeof startTestBroker>>;

before(async () => {
  broker = await startTestBroker({ config: CONFIG });
  writeFileSync(join(home, 'FILE'), 'a-long-password\n');
  const partitions = [{ topic: 't', partition: 0, replicas: [1] }];
  writeFileSync(join(home, 'plan.json'), JSON.stringify({ version: 1, partitions }));
});
after(async () => {
  await broker.close();
  rmSync(home, { recursive: true });
});

test('every suggestion runs', async () => {
  const brokers = `127.0.0.1:${broker.port}`;
  const sluice = new SluiceCommand({ brokers, cwd: home });
  const failures: string[] = [];
  for (const [foreign] of TRANSLATIONS) {
    const { stderr } = await sluice.run(foreign.replace('a:1', brokers).split(' '));
    const suggestions = stderr.match(/(?<=^(?:try:)? +)sluice .*/gm) ?? [];
    assert.ok(suggestions.length > 0, `${foreign}: ${stderr}`);
    for (const line of suggestions) {
      // The flag stands for the answer that a user would type.
      const args = [...argumentsOf(line), ...(/^sluice \w+ (delete|alter) /.test(line) ? ['--yes'] : [])];
      const { code, stderr } = await sluice.run(args, { input: 'k:v\n'.repeat(9) });
      if (code !== 0) failures.push(`${line}: ${stderr}`);
    }
  }
  assert.deepEqual(failures, []);
});
