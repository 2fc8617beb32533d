/** Other programs run on the directories: earlier releases, a new package, and Apache Kafka. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { until } from '../../../src/common/base/until.test-support.ts';
import { aivenSettings, findAivenPlugIn } from '../../harness/kafka/aiven-plug-in.ts';
import { archiveFlags } from '../../harness/kafka/class-archives.ts';
import { kafkaClassPath } from '../../harness/kafka/kafka-jars.ts';
import { findReleasedCheckout } from '../../harness/sluice/released-sluice.ts';
import { PREVIOUS_RELEASE, RELEASES } from '../../harness/sluice/releases.ts';
import { projectRoot } from '../../harness/system/paths.ts';
import { endChild, endWithThisProcess } from '../../harness/system/program.ts';
import { SINGLE } from '../layout.ts';
import { type Shop, statesOf } from '../shop.ts';
import type { Site } from '../site.ts';
import type { Action } from './action.ts';

/** A broker opens the files of its package a second after its start. */
const FILES_OPEN_MS = 1500;
const KAFKA_STOP_MS = 30_000;

export const VERSION_ACTIONS: readonly Action[] = [
  ...RELEASES.map(
    (version): Action => ({
      name: `the shop is upgraded from ${version} ${version === PREVIOUS_RELEASE ? 'node by node' : 'with all nodes stopped'}, and then its features`,
      version,
      needs: version === '786f72c' ? { ...SINGLE, security: ['open'], directories: ['one', 'several'] } : {},
      async run(site, shop) {
        await shop.install('current');
        await (version === PREVIOUS_RELEASE ? site.roll() : site.restart());
        await site.settle();
        const features = (await site.admin.describeFeatures()).filter(({ level, supported }) => level < supported.to);
        // The other features depend on this one.
        features.sort((a, b) => Number(b.name === 'metadata.version') - Number(a.name === 'metadata.version'));
        for (const { name, supported } of features.filter((each) => each.name !== 'kraft.version'))
          await site.sluice(`cluster features --upgrade ${name}=${supported.to}`);
        await site.spreadMetadata();
        await shop.stock();
      },
    }),
  ),
  {
    name: 'the package is replaced under running brokers',
    beginsStopped: true,
    async run(site, shop) {
      const installed = shop.path('package');
      const install = (from: string): void => {
        rmSync(installed, { recursive: true, force: true });
        for (const name of ['package.json', 'dist/bundle'])
          cpSync(join(from, name), join(installed, name), { recursive: true });
        symlinkSync(join(from, 'node_modules'), join(installed, 'node_modules'));
      };
      const other = await findReleasedCheckout(PREVIOUS_RELEASE);
      install(projectRoot);
      site.process = {
        main: join(installed, 'dist/bundle/cli/main.js'),
        environment: { XDG_CACHE_HOME: shop.path('cache') },
      };
      await site.start();
      await sleep(FILES_OPEN_MS);
      await site.spreadMetadata();
      install(other);
    },
  },
  {
    name: 'Kafka runs on the directories, and then Sluice again',
    needs: { ...SINGLE, security: ['open'], store: ['directory'] },
    beginsStopped: true,
    async run(site, shop) {
      const kafka = await startKafka(site, shop);
      await shop.trade(statesOf('78167f8').filter((state) => shop.ledger.has(state)));
      await endChild(kafka, KAFKA_STOP_MS);
      await site.start();
    },
  },
];

async function startKafka(site: Site, shop: Shop) {
  const { value: plugIn, reason } = await findAivenPlugIn();
  assert.ok(plugIn, reason);
  const classPath = (await kafkaClassPath()).value!;
  site.voters = [1];
  site.nodeOptions[1] = aivenSettings({ plugIn, directory: fileURLToPath(site.plan.store.url('shop')) });
  const file = site.configFile(1);
  site.voters = [];
  site.nodeOptions[1] = {};
  const flags = ['-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', ...archiveFlags(classPath)];
  const kafka = spawn('java', [...flags, '-cp', classPath, 'kafka.Kafka', file]);
  endWithThisProcess(kafka);
  shop.defer(() => endChild(kafka, 0));
  let output = '';
  for (const stream of [kafka.stdout, kafka.stderr]) stream.on('data', (text) => (output += text));
  await until(() => output.includes('Kafka Server started') || kafka.exitCode !== null);
  assert.equal(kafka.exitCode, null, output.match(/^.*(ERROR|Exception).*$/gm)?.join('\n'));
  return kafka;
}
