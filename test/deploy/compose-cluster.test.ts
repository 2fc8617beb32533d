/**
 * Runs the nodes and the Prometheus of deploy/compose-cluster.yaml as processes, with the variables and files that Docker
 * Compose finds there. Each node has a network namespace under the name of its service. Grafana does not run.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client } from '../../src/index.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { createNetwork, type Host } from '../harness/cluster/network.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { endChild, endWithThisProcess, runSuccessfully } from '../harness/system/program.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';
import { absent, requireToolchain } from '../harness/system/toolchain.ts';
import { query, rules, startPrometheus, untilPasses } from './prometheus.ts';
import { findTool } from './tools.ts';

interface Service {
  readonly environment?: Readonly<Record<string, string>>;
  readonly ports: readonly { readonly host_ip: string; readonly target: number; readonly published: string }[];
  readonly volumes: readonly { readonly type: string; readonly source: string; readonly target: string }[];
}

const NODES = ['sluice-1', 'sluice-2', 'sluice-3'];

const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8');

async function readServices(context: TestContext): Promise<Readonly<Record<string, Service>> | undefined> {
  const compose = requireToolchain(context, await findTool('docker-compose'));
  if (compose === undefined) return undefined;
  const [, file] = /^docker compose -f (\S+cluster\S+) up --wait$/m.exec(read('docs/containers.md'))!;
  const json = execFileSync(compose, ['-f', file!, 'config', '--format', 'json'], {
    cwd: projectRoot,
    encoding: 'utf8',
  });
  return (JSON.parse(json) as { readonly services: Record<string, Service> }).services;
}

test('ports are published on the loopback interface, and Grafana finds its files and Prometheus', async (context) => {
  const services = await readServices(context);
  if (services === undefined) return;
  const ports = Object.values(services).flatMap((service) => service.ports);
  assert.deepEqual([...new Set(ports.map((port) => port.host_ip))], ['127.0.0.1']);
  assert.equal(new Set(ports.map(({ published }) => published)).size, ports.length);
  const { grafana, prometheus } = services;
  const mounted = (start: string): string =>
    readFileSync(grafana!.volumes.find(({ target }) => target.startsWith(start))!.source, 'utf8');
  assert.ok(mounted('/etc/grafana/provisioning/datasources/').includes(`//prometheus:${prometheus!.ports[0]!.target}`));
  const [, folder] = /path: (.*)/.exec(mounted('/etc/grafana/provisioning/dashboards/'))!;
  assert.equal(mounted(`${folder}/`), mounted(grafana!.environment!['GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH']!));
  assert.equal(JSON.parse(mounted(`${folder}/`)).title, 'Sluice');
});

test('the nodes form a cluster that survives the loss of one, and Prometheus notices it', async (context) => {
  const services = await readServices(context);
  const program = requireToolchain(context, insideSandbox() ? await findTool('prometheus') : absent('no namespaces'));
  if (services === undefined || program === undefined) return;
  const root = makeTemporaryDirectory('sluice-compose');
  const network = await createNetwork();
  const hosts = await Promise.all(NODES.map((name) => network.addHost(name)));
  const names = hosts.map(({ address }, index) => `${address} ${NODES[index]}\n`);
  writeFileSync(join(root, 'hosts'), ['127.0.0.1 localhost\n', ...names].join(''));
  // The mount exists only in the sandbox.
  execFileSync('mount', ['--bind', join(root, 'hosts'), '/etc/hosts']);
  const commandOf = (index: number, instruction: RegExp): string[] =>
    inContainer(hosts[index]!, join(root, NODES[index]!), services[NODES[index]!]!, instruction);
  const children = NODES.map((_, index) => {
    const [command, ...parameters] = commandOf(index, /^CMD (.*)/m);
    const child = spawn(command!, parameters, { stdio: 'ignore' });
    endWithThisProcess(child);
    context.after(() => endChild(child, 0));
    return child;
  });
  for (const { type, source, target } of services['prometheus']!.volumes)
    if (type === 'bind') cpSync(source, join(root, target));
  await startPrometheus(context, program, join(root, 'etc', 'prometheus', 'prometheus.yml'));

  for (const [index, name] of NODES.entries()) {
    const [command, ...parameters] = commandOf(index, /^HEALTHCHECK .* CMD (.*)/m);
    await untilPasses(() => runSuccessfully(command!, parameters));
    const [kafka, http] = services[name]!.ports;
    assert.match(
      services[name]!.environment!['KAFKA_ADVERTISED_LISTENERS']!,
      new RegExp(`localhost:${kafka!.published}$`),
    );
    await runSuccessfully('bash', ['-c', `: < /dev/tcp/${name}/${kafka!.target}`]);
    await runSuccessfully('curl', [
      '-sf',
      '-H',
      `Host: localhost:${http!.published}`,
      `${name}:${http!.target}/api/topics`,
    ]);
  }
  await using client = new Client({ brokers: NODES.map((name) => `${name}:19092`).join(',') });
  await client.admin().createTopic({ name: 'orders' });
  await untilPasses(async () => assert.equal((await query('sluice_node_ready == 1')).length, NODES.length));

  await endChild(children[2]!, 0);
  await client.producer().send({ topic: 'orders', value: 'lamp' });
  await untilPasses(async () => {
    const { alerts } = (await rules()).find(({ name }) => name === 'SluiceNodeDown')!;
    assert.deepEqual(
      alerts.map(({ labels }) => labels['instance']),
      ['sluice-3:8092'],
    );
  });
});

/** The command of an instruction of the Dockerfile, for a service. */
function inContainer(host: Host, root: string, { environment, volumes }: Service, instruction: RegExp): string[] {
  if (!existsSync(root)) for (const { target } of volumes) mkdirSync(join(root, target), { recursive: true });
  const [, ...parameters] = JSON.parse(instruction.exec(read('deploy/Dockerfile'))![1]!) as string[];
  const variables = Object.entries({ ...environment, HOME: root, SLUICE_CONTAINER_ROOT: root });
  return [
    ...host.prefix,
    'env',
    '-i',
    ...variables.map((pair) => pair.join('=')),
    process.execPath,
    MAIN,
    ...parameters,
  ];
}
