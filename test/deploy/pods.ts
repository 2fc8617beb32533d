/**
 * Runs the pods of a StatefulSet from the API server as processes, each with its own network and mounts. It stands in for the
 * controller of StatefulSets, the kubelet, DNS, load balancers and cert-manager. It needs a sandbox, whose mounts it changes.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { until } from '../../src/common/base/until.test-support.ts';
import type { Host, Network } from '../harness/cluster/network.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { endChild, endWithThisProcess, runProgram, runSuccessfully } from '../harness/system/program.ts';
import type { ApiServer } from './api-server.ts';

/** An object of the API server, which has checked its form. */
type Resource = ReturnType<typeof JSON.parse>;

const ZONE_FIELD = "metadata.labels['topology.kubernetes.io/zone']";

interface Pod {
  readonly name: string;
  readonly spec: Resource;
  readonly template: string;
  /** Runs a command in the pod. */
  readonly prefix: readonly string[];
  readonly child: ChildProcess;
}

export class Pods {
  readonly #api: ApiServer;
  readonly #network: Network;
  readonly #hosts = new Map<string, Host>();
  readonly #balancers = new Map<string, Server>();
  readonly #running = new Map<string, Pod>();
  #resources: Resource[] = [];
  /** The names of the pods in the order of their starts. */
  readonly started: string[] = [];
  /** Runs when a restarted pod has become ready. */
  onRestarted: (name: string) => Promise<void> = async () => undefined;

  constructor(api: ApiServer, network: Network) {
    this.#api = api;
    this.#network = network;
    const program = `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"\n`;
    writeFileSync(this.#at('bin/sluice'), program, { mode: 0o755 });
  }

  /** Resolves when the pods are as the StatefulSet says, and ready. */
  async rollOut(): Promise<void> {
    this.#resources = JSON.parse(
      await this.#api.shell('kubectl get sts,svc,cm,secret,issuer,certificate -o json'),
    ).items;
    const [set] = this.#all('StatefulSet');
    const names = Array.from({ length: set?.spec.replicas ?? 0 }, (_, id) => `${set.metadata.name}-${id}`);
    for (const name of this.#running.keys()) if (!names.includes(name)) await this.#stop(name);
    if (set === undefined) return;
    const certificates = this.#all('Certificate').map(({ spec }) => spec);
    for (const spec of [...certificates.filter(({ isCA }) => isCA), ...certificates]) await this.#issue(spec);
    await this.#publishNames(set, names);
    for (const name of names.filter((each) => !this.#running.has(each))) {
      await this.#start(set, name);
      if (set.spec.podManagementPolicy !== 'Parallel') await this.#untilReady(name);
    }
    for (const name of names) await this.#untilReady(name);
    for (const name of names.toReversed()) {
      if (this.#running.get(name)!.template === JSON.stringify(set.spec.template)) continue;
      await this.#stop(name);
      await this.#start(set, name);
      await this.#untilReady(name);
      await this.onRestarted(name);
    }
  }

  /** Runs a command of Helm, and meanwhile the pods of its hooks. An error includes their output. */
  async helm(command: string): Promise<string> {
    let hasEnded = false;
    let log = '';
    const result = this.#api.shell(command).finally(() => (hasEnded = true));
    result.catch(() => undefined);
    while (!hasEnded) {
      const { items } = JSON.parse(await this.#api.shell('sleep 0.3; kubectl get pods -o json'));
      for (const { metadata, spec, status } of items) {
        if (metadata.annotations?.['helm.sh/hook'] && status.phase === 'Pending')
          log += await this.#runHook(metadata.name, spec);
      }
    }
    return result.catch((error: Error) => assert.fail(`${error.message}\n${log}`));
  }

  async #runHook(name: string, spec: Resource): Promise<string> {
    if (!this.#hosts.has(name)) this.#hosts.set(name, await this.#network.addHost('hook'));
    const [program, ...args] = [...this.#prefixOf(name, spec), ...spec.containers[0].command];
    const { exitCode, stderr } = await runProgram(program, args);
    const patch = JSON.stringify({ status: { phase: exitCode === 0 ? 'Succeeded' : 'Failed' } });
    await this.#api.shell(`kubectl patch pod ${name} --subresource status --patch '${patch}'`);
    return stderr.toString();
  }

  async exec(name: string, command: string): Promise<string> {
    const [program, ...args] = [...this.#running.get(name)!.prefix, 'sh', '-c', command];
    return (await runSuccessfully(program!, args)).stdout.toString();
  }

  async close(): Promise<void> {
    for (const balancer of this.#balancers.values()) balancer.close();
    await Promise.all([...this.#running.values()].map(({ child }) => endChild(child, 0)));
  }

  #at(path: string): string {
    return join(this.#api.directory, path);
  }

  #all(kind: string): Resource[] {
    return this.#resources.filter((each) => each.kind === kind);
  }

  #named(kind: string, name: string): Resource {
    return this.#all(kind).find(({ metadata }) => metadata.name === name) ?? assert.fail(`no ${kind} ${name}`);
  }

  async #issue({ secretName, commonName, dnsNames, usages = [], isCA, issuerRef }: Resource): Promise<void> {
    if (this.#all('Secret').some(({ metadata }) => metadata.name === secretName)) return;
    const authority = this.#named('Issuer', issuerRef.name).spec.ca?.secretName;
    const purposes = ['server', 'client']
      .filter((each) => usages.includes(`${each} auth`))
      .map((each) => `${each}Auth`);
    const extensions = isCA
      ? ['basicConstraints=critical,CA:true']
      : [`subjectAltName=${dnsNames.map((name: string) => `DNS:${name}`)}`, `extendedKeyUsage=${purposes}`];
    const signer = authority === undefined ? '' : `-CA ../${authority}/tls.crt -CAkey ../${authority}/tls.key`;
    const secret = await this.#api.shell(`mkdir ${secretName}; cd ${secretName}
      openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=${commonName} \\
        ${extensions.map((each) => `-addext '${each}'`).join(' ')} ${signer} -keyout tls.key -out tls.crt
      cp ../${authority ?? secretName}/tls.crt ca.crt; cat tls.key tls.crt > tls-combined.pem
      kubectl create secret generic ${secretName} --from-file . -o json`);
    this.#resources.push(JSON.parse(secret));
  }

  /** Writes /etc/hosts, and gives each load balancer an address on loopback. */
  async #publishNames(set: Resource, names: readonly string[]): Promise<void> {
    const { spec } = this.#named('Service', set.spec.serviceName);
    assert.ok(spec.clusterIP === 'None' && spec.publishNotReadyAddresses, 'pods that are not ready have no names');
    const lines = ['127.0.0.1 localhost'];
    for (const name of names) {
      if (!this.#hosts.has(name)) this.#hosts.set(name, await this.#network.addHost(name));
      lines.push(`${this.#hosts.get(name)!.address} ${name}.${set.spec.serviceName}.default.svc.cluster.local`);
    }
    lines.push(`${this.#hosts.get(names[0]!)!.address} ${set.metadata.name}`);
    for (const { metadata, spec } of this.#all('Service').filter(({ spec }) => spec.type === 'LoadBalancer')) {
      const pod = spec.selector['statefulset.kubernetes.io/pod-name'];
      const address = `127.0.1.${names.indexOf(pod) + 1}`;
      lines.push(`${address} ${metadata.annotations['external-dns.alpha.kubernetes.io/hostname']}`);
      if (this.#balancers.has(pod)) continue;
      const target = portOf(set.spec.template.spec, spec.ports[0].targetPort);
      const balancer = createServer((socket) =>
        pipeline(socket, connect(target, this.#hosts.get(pod)!.address), socket, () => undefined),
      );
      this.#balancers.set(pod, balancer.listen(spec.ports[0].port, address));
    }
    const isMounted = existsSync(this.#at('hosts'));
    writeFileSync(this.#at('hosts'), `${lines.join('\n')}\n`);
    if (!isMounted) await this.#api.shell('mount --bind hosts /etc/hosts');
  }

  async #start(set: Resource, name: string): Promise<void> {
    const { metadata, spec } = set.spec.template;
    const [claim] = set.spec.volumeClaimTemplates;
    const claimName = `${claim.metadata.name}-${name}`;
    const volume = { name: claim.metadata.name, persistentVolumeClaim: { claimName } };
    const objects = [
      {
        kind: 'PersistentVolumeClaim',
        metadata: { name: claimName, labels: set.spec.selector.matchLabels },
        spec: claim.spec,
      },
      { kind: 'Pod', metadata: { ...metadata, name }, spec: { ...spec, volumes: [...spec.volumes, volume] } },
    ];
    // The API server applies the restricted standard of pod security.
    await this.#api.shell(
      'kubectl apply -f -',
      objects.map((each) => JSON.stringify({ apiVersion: 'v1', ...each })).join('\n'),
    );
    const [container] = spec.containers;
    const prefix = this.#prefixOf(name, spec);
    const log = openSync(this.#at(`${name}.log`), 'a');
    const child = spawn(prefix[0]!, [...prefix.slice(1), ...container.command], { stdio: ['ignore', log, log] });
    endWithThisProcess(child);
    this.#running.set(name, { name, spec, template: JSON.stringify(set.spec.template), prefix, child });
    this.started.push(name);
  }

  #prefixOf(name: string, spec: Resource): string[] {
    const [container] = spec.containers;
    const mounts = container.volumeMounts.map(({ name: volume, mountPath }: Resource) => {
      const source = this.#fillVolume(
        `${volume}-${name}`,
        spec.volumes.find((each: Resource) => each.name === volume),
      );
      return `mkdir -p ${mountPath}; mount --bind ${source} ${mountPath}`;
    });
    const script = ['mount -t tmpfs none /mnt', 'mount -t tmpfs none /var/lib', ...mounts, 'exec "$@"'].join('\n');
    const variables = [
      `PATH=${this.#at('bin')}:/usr/bin:/bin`,
      'HOME=/nonexistent',
      ...this.#variables(name, container.env ?? []),
    ];
    return [
      ...this.#hosts.get(name)!.prefix,
      'unshare',
      '--mount',
      'sh',
      '-ec',
      script,
      'pod',
      'env',
      '-i',
      ...variables,
    ];
  }

  #fillVolume(name: string, { configMap, secret }: Resource = {}): string {
    const directory = this.#at(`volumes/${name}`);
    mkdirSync(join(directory, 'lost+found'), { recursive: true });
    const source = configMap
      ? this.#named('ConfigMap', configMap.name)
      : secret && this.#named('Secret', secret.secretName);
    for (const [file, content] of Object.entries<string>(source?.data ?? {}))
      writeFileSync(join(directory, file), content, secret ? 'base64' : 'utf8');
    return directory;
  }

  #variables(pod: string, env: readonly Resource[]): string[] {
    const values = new Map<string, string>();
    for (const { name, value, valueFrom } of env) {
      const secret = valueFrom?.secretKeyRef;
      if (secret !== undefined) values.set(name, atob(this.#named('Secret', secret.name).data[secret.key]));
      else if (valueFrom?.fieldRef.fieldPath === 'metadata.name') values.set(name, pod);
      else if (valueFrom?.fieldRef.fieldPath === ZONE_FIELD) values.set(name, `zone-${pod.at(-1)}`);
      else
        values.set(
          name,
          value.replaceAll(/\$\((\w+)\)/g, (_: string, other: string) => values.get(other)),
        );
    }
    return Array.from(values, (pair) => pair.join('='));
  }

  async #stop(name: string): Promise<void> {
    const { child, spec } = this.#running.get(name)!;
    await endChild(child, spec.terminationGracePeriodSeconds * 1000);
    assert.equal(child.exitCode, 0, this.#logOf(name));
    this.#running.delete(name);
    await this.#api.shell(`kubectl delete pod ${name}`);
  }

  async #untilReady(name: string): Promise<void> {
    const { child, spec } = this.#running.get(name)!;
    // As the kubelet, it does not check the certificate.
    const passes = async ({ httpGet: { scheme, port, path } }: Resource) => {
      const url = `${scheme}://${this.#hosts.get(name)!.address}:${portOf(spec, port)}${path}`;
      return (await runProgram('curl', ['--fail', '--insecure', '--noproxy', '*', url])).exitCode === 0;
    };
    const isReady = () => {
      assert.equal(child.exitCode, null, this.#logOf(name));
      return passes(spec.containers[0].readinessProbe);
    };
    await until(isReady, () => this.#logOf(name), { pauseMs: 250 });
    assert.ok(await passes(spec.containers[0].livenessProbe));
  }

  #logOf(name: string): string {
    return readFileSync(this.#at(`${name}.log`), 'utf8').slice(-3000);
  }
}

function portOf(spec: Resource, name: string): number {
  return spec.containers[0].ports.find((port: Resource) => port.name === name).containerPort;
}
