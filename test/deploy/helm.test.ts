import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { blocksOf } from '../harness/manual/blocks.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';
import { findTool } from './tools.ts';

const OPEN = { enabled: true, allowAnonymous: true, host: 'kafka-{id}.example.com' };
const MISTAKES: readonly (readonly [object, RegExp])[] = [
  [{ image: { repository: '' } }, /Set image\.repository/],
  [{ replica: 3 }, /'replica' not allowed/],
  [{ rolloutController: { enabled: 'false' } }, /rolloutController/],
  [{ networkPolicy: { allowedNamespaces: ['*'] } }, /allowedNamespaces/],
  [{ controllers: 2 }, /controllers/],
  [{ replicas: 1 }, /controllers=1/],
  [{ auth: { enabled: true, secretName: 'logins' } }, /needs tls\.enabled/],
  [{ external: { ...OPEN, allowAnonymous: false } }, /everybody who reaches/],
  [{ external: { ...OPEN, host: 'kafka.example.com' } }, /its own name/],
  [{ external: { ...OPEN, type: 'NodePort', sourceRanges: ['10.0.0.0/8'] } }, /only with the type LoadBalancer/],
  [{ config: { 'log.dirs': '/data' } }, /sets log\.dirs itself/],
  [{ rack: { enabled: true }, config: { 'broker.rack': 'a' } }, /sets broker\.rack itself/],
  [{ config: { 'log.retention.ms': 2 ** 63 } }, /log\.retention\.ms\. Put it in quotes/],
  [{ config: { log: { retention: { hours: 1 } } } }, /config/],
];

it('the chart passes the linter, renders options correctly, and rejects invalid values', async (t) => {
  const helm = requireToolchain(t, await findTool('helm'));
  if (helm === undefined) return;
  const run = async (command: readonly string[], values: object) => {
    const input = JSON.stringify({ image: { repository: 'sluice' }, ...values });
    const args = [...command, join(projectRoot, 'deploy', 'helm'), '--values', '-'];
    return (await runSuccessfully(helm, args, { input })).stdout.toString();
  };
  await run(['lint', '--strict'], { tls: { enabled: true }, external: OPEN });
  const config = {
    'log.retention.ms': '9223372036854775807',
    'log.retention.bytes': 107374182400,
    'auto.create.topics.enable': false,
    'min.insync.replicas': 1,
  };
  const rendered = await run(['template'], { config });
  for (const pair of Object.entries(config)) assert.ok(rendered.includes(` ${pair.join('=')}\n`), rendered);
  assert.doesNotMatch(rendered, /8081/);
  const [disabled, single] = [{ rolloutController: { enabled: false } }, { replicas: 1, controllers: 1 }];
  const renderFor = (version: string, values: object) => run(['template', `--kube-version=${version}`], values);
  const resources = { limits: { memory: '99Mi' } };
  for (const values of [{}, { rolloutController: null }])
    assert.match(await renderFor('1.37.0-eks-1', values), /kind: Deployment.*"256Mi".* partition: 2\n/s);
  assert.match(
    await renderFor('1.36.0', { rolloutController: { enabled: true, resources } }),
    / resources: \{"limits":\{"memory":"99Mi"\}\}\n.* partition: 2\n/s,
  );
  for (const values of [{}, { rolloutController: null }, disabled, single])
    assert.doesNotMatch(await renderFor('1.36.0', values), /kind: (Deployment|Role)|partition:/);
  assert.match(await renderFor('1.37.0', single), / partition: 0\n/);
  await assert.rejects(renderFor('1.37.0', disabled), /updateStrategy=OnDelete/);
  assert.match(await renderFor('1.37.0', { ...disabled, updateStrategy: 'OnDelete' }), /type: OnDelete/);
  const labeled = await run(['template'], {
    podLabels: { app: 'kafka' },
    rolloutController: { enabled: true, podLabels: { team: 'data' } },
  });
  assert.match(labeled, / labels: \{"sluice\/rollout-controller":"[\w-]+","team":"data"\}\n/);
  const withRegistry = await run(['template'], { tls: { enabled: true }, schemaRegistry: { enabled: true } });
  assert.match(withRegistry, / sluice\.schema\.registry\.security\.listener\.name=CLIENT\n/);
  assert.equal(withRegistry.match(/\n +- \{ name: registry, \w+: 8081/g)?.length, 3, 'both services and the pod');
  const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
  assert.ok(rendered.includes(`image: "sluice:${version}"`), 'appVersion in Chart.yaml is that of the package');
  const input = blocksOf('guides/kubernetes.md', 'Tiered storage', 'yaml')[0]!;
  const more = ['serviceAccountName=tier', 'volumes[0].name=authority', 'volumeMounts[0].mountPath=/mnt/authority'];
  const flags = ['image.repository=sluice', ...more].flatMap((each) => ['--set', each]);
  const args = ['template', join(projectRoot, 'deploy', 'helm'), '--values', '-', ...flags];
  const tiered = (await runSuccessfully(helm, args, { input })).stdout.toString();
  assert.match(tiered, / sluice\.remote\.storage\.url=s3:\/\/acme\/kafka\n/);
  assert.match(tiered, /\n {6}serviceAccountName: "tier"\n.*\n {12}- name: AWS_SECRET_ACCESS_KEY\n/s);
  assert.match(tiered, /\n {12}- mountPath: \/mnt\/authority\n {6}volumes:\n.*\n {8}- name: authority\n/s);
  for (const [values, message] of MISTAKES) await assert.rejects(run(['template'], values), message);
});
