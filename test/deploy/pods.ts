/**
 * Runs the pods that Kubernetes' controllers create as processes, each with its own network and mounts. It stands in for the
 * scheduler, the kubelet, DNS, load balancers and cert-manager. It needs a sandbox, whose mounts it changes.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { get as getHttp } from 'node:http';
import { get as getHttps } from 'node:https';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../src/common/base/until.test-support.ts';
import type { Host, Network } from '../harness/cluster/network.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { endChild, endWithThisProcess, runProgram, runSuccessfully } from '../harness/system/program.ts';
import type { ApiServer, Resource } from './api-server.ts';
import { blocksOf } from './recipes.ts';

const ZONE_FIELD = "metadata.labels['topology.kubernetes.io/zone']";
const SYNC_PAUSE_MS = 300;
const PROBE_PAUSE_MS = 1000;
const RESTART_PAUSE_MS = 2000;
const PROBE_TIMEOUT_MS = 10_000;

export interface Pod {
  resource: Resource;
  /** Runs a command in the pod. */
  prefix: readonly string[];
  child?: ChildProcess;
  isReady: boolean;
  /** While this is set, the container does not start again. A pod that replaces this one works. */
  isBroken: boolean;
  /** How often the container has ended by itself. */
  failures: number;
  /** What the startup probe printed last. */
  probeOutput: string;
}

export class Pods {
  readonly #api: ApiServer;
  readonly #network: Network;
  readonly #family: 4 | 6;
  readonly #hosts = new Map<string, Host>();
  readonly #balancers = new Map<string, Server>();
  readonly #pods = new Map<string, Pod>();
  readonly #knownUids = new Set<string>();
  readonly #tasks: Promise<void>[] = [];
  #resources: Resource[] = [];
  #isClosed = false;
  /** The names of the brokers' pods in the order of their creation. */
  readonly started: string[] = [];
  /** A line for each time that a ready pod was deleted while another pod was not ready. */
  readonly unsafeStops: string[] = [];
  /** Runs when a pod has passed its probes, before Kubernetes learns of it. */
  onReady: (name: string) => Promise<void> = async () => undefined;

  /** `family` is that of the pods' addresses in DNS and in probes. */
  constructor(api: ApiServer, network: Network, family: 4 | 6) {
    this.#api = api;
    this.#network = network;
    this.#family = family;
    const program = `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"\n`;
    writeFileSync(this.#at('bin/sluice'), program, { mode: 0o755 });
    symlinkSync(process.execPath, this.#at('bin/node'));
    this.#tasks.push(this.#watch());
  }

  get(name: string): Pod {
    return this.#pods.get(name) ?? assert.fail(`no pod ${name}`);
  }

  find(name: string): Pod | undefined {
    return this.#pods.get(name);
  }

  /** Runs the commands under a heading of docs/kubernetes.md, and returns their output. */
  async follow(heading: string, beforeLine?: (line: string) => Promise<void>): Promise<string> {
    let output = '';
    for (const line of blocksOf('kubernetes.md', heading).join('\n').split('\n')) {
      await beforeLine?.(line);
      output += await this.run(line);
    }
    return output;
  }

  /** Runs a line in the shell, except `kubectl exec`, which needs a kubelet. An error includes the logs of the pods. */
  run(line: string): Promise<string> {
    const [, pod, command] = /^kubectl exec (\S+) -- (.*)/.exec(line) ?? [];
    return (pod === undefined ? this.#api.shell(line) : this.exec(pod, command!)).catch((error: Error) =>
      assert.fail([error.message, ...Array.from(this.#hosts.keys(), (name) => this.#logOf(name))].join('\n')),
    );
  }

  async exec(name: string, command: string): Promise<string> {
    const [program, ...args] = [...this.get(name).prefix, 'sh', '-c', command];
    return (await runSuccessfully(program!, args)).stdout.toString();
  }

  untilAllAreGone(): Promise<unknown> {
    return until(() => this.#pods.size === 0, 'all pods are gone');
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const balancer of this.#balancers.values()) balancer.close();
    await Promise.allSettled(this.#tasks);
  }

  async #watch(): Promise<void> {
    for (; !this.#isClosed; await sleep(SYNC_PAUSE_MS)) {
      const { items } = await this.#api.requestPods('GET', '');
      for (const resource of items) {
        const { name, uid } = resource.metadata;
        const pod = this.#pods.get(name);
        if (pod !== undefined && pod.resource.metadata.uid === uid) pod.resource = resource;
        else if (!this.#knownUids.has(uid)) await this.#admit(resource);
      }
    }
  }

  async #admit(resource: Resource): Promise<void> {
    const { name, uid } = resource.metadata;
    this.#knownUids.add(uid);
    // Without a node, a deleted pod would be gone at once.
    if (!(await this.#api.requestPods('POST', `/${name}/binding`, { metadata: { name }, target: { name: 'node' } })))
      return;
    await this.#readResources();
    const certificates = this.#all('Certificate').map(({ spec }) => spec);
    for (const spec of [...certificates.filter(({ isCA }) => isCA), ...certificates]) await this.#issue(spec);
    if (resource.spec.restartPolicy === 'Never') return this.#runHook(resource);
    const [set] = this.#all('StatefulSet');
    await this.#publishNames(
      set,
      Array.from({ length: set.spec.replicas }, (_, id) => `${set.metadata.name}-${id}`),
    );
    const pod = { resource, prefix: [], isReady: false, isBroken: false, failures: 0, probeOutput: '' };
    this.#pods.set(name, pod);
    this.started.push(name);
    this.#tasks.push(this.#runPod(name, pod));
  }

  async #readResources(): Promise<void> {
    const list = await this.#api.shell('kubectl get sts,svc,cm,secret,issuer,certificate -o json');
    this.#resources = JSON.parse(list).items;
  }

  async #runHook(resource: Resource): Promise<void> {
    const { name } = resource.metadata;
    await this.#addHost(name);
    const [program, ...args] = [...this.#prefixOf(resource), ...resource.spec.containers[0].command];
    const { exitCode, stderr } = await runProgram(program, args);
    writeFileSync(this.#at(`${name}.log`), stderr);
    const status = { phase: exitCode === 0 ? 'Succeeded' : 'Failed' };
    await this.#api.requestPods('PATCH', `/${name}/status`, { status });
  }

  async #runPod(name: string, pod: Pod): Promise<void> {
    const isWanted = () => !this.#isClosed && pod.resource.metadata.deletionTimestamp === undefined;
    while (isWanted()) {
      if (!pod.isBroken) await this.#runContainer(name, pod, isWanted);
      if (!isWanted()) break;
      await this.#report(name, pod, false);
      await sleep(RESTART_PAUSE_MS);
      // The kubelet keeps the volumes of config maps up to date.
      if (isWanted() && !pod.isBroken) await this.#readResources();
    }
    if (this.#isClosed) return void (pod.child && (await endChild(pod.child, 0)));
    const down = [...this.#pods].filter(([, { isReady }]) => !isReady).map(([other]) => other);
    if (pod.isReady && down.length > 0) this.unsafeStops.push(`${name} stopped while ${down} was not ready`);
    const wasReady = pod.isReady;
    pod.isReady = false;
    await endChild(pod.child!, pod.resource.spec.terminationGracePeriodSeconds * 1000);
    if (wasReady) assert.equal(pod.child!.exitCode, 0, this.#logOf(name));
    this.#pods.delete(name);
    await this.#api.requestPods('DELETE', `/${name}?gracePeriodSeconds=0`);
  }

  /** Resolves when the container has ended, or when the pod must stop. */
  async #runContainer(name: string, pod: Pod, isWanted: () => boolean): Promise<void> {
    const { spec } = pod.resource;
    const [{ command, startupProbe, readinessProbe, livenessProbe }] = spec.containers;
    pod.prefix = this.#prefixOf(pod.resource);
    const log = openSync(this.#at(`${name}.log`), 'a');
    const child = spawn(pod.prefix[0]!, [...pod.prefix.slice(1), ...command], { stdio: ['ignore', log, log] });
    endWithThisProcess(child);
    pod.child = child;
    let hasStarted = startupProbe === undefined;
    for (; isWanted(); await sleep(PROBE_PAUSE_MS)) {
      if (child.exitCode !== null || child.signalCode !== null) return void pod.failures++;
      hasStarted ||= await this.#passes(name, pod, startupProbe);
      const isReady =
        hasStarted && (await this.#passes(name, pod, readinessProbe)) && (await this.#passes(name, pod, livenessProbe));
      if (isReady && !pod.isReady) await this.onReady(name);
      if (isReady !== pod.isReady) await this.#report(name, pod, isReady);
    }
  }

  async #report(name: string, pod: Pod, isReady: boolean): Promise<void> {
    const condition = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date() };
    await this.#api.requestPods('PATCH', `/${name}/status`, { status: { phase: 'Running', conditions: [condition] } });
    pod.isReady = isReady;
  }

  async #passes(name: string, pod: Pod, { exec, httpGet }: Resource): Promise<boolean> {
    if (exec !== undefined) {
      const { exitCode, stdout } = await runProgram(pod.prefix[0]!, [...pod.prefix.slice(1), ...exec.command]);
      pod.probeOutput = stdout.toString();
      return exitCode === 0;
    }
    const address = { host: this.#hosts.get(name)!.address, port: portOf(pod.resource.spec, httpGet.port) };
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    // As the kubelet, it does not check the certificate.
    const options = { ...address, path: httpGet.path, rejectUnauthorized: false, agent: false, signal };
    return new Promise((resolve) => {
      const get = httpGet.scheme === 'HTTPS' ? getHttps : getHttp;
      get(options, (response) => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false));
    });
  }

  async #addHost(name: string): Promise<void> {
    if (this.#hosts.has(name)) return;
    const host = await this.#network.addHost(`pod${this.#hosts.size}`);
    const address = this.#family === 4 ? host.address : `fd00:10::${this.#hosts.size + 2}`;
    if (this.#family === 6) {
      await this.#api.shell(`ip address replace fd00:10::1/64 dev ${this.#network.hub.name} nodad
        ip -n ${host.name} address flush dev eth0; ip -n ${host.name} address add ${address}/64 dev eth0 nodad`);
    }
    writeFileSync(this.#at(`${name}.log`), '');
    this.#hosts.set(name, { ...host, address });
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
      await this.#addHost(name);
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
    const text = `${lines.join('\n')}\n`;
    if (!isMounted || readFileSync(this.#at('hosts'), 'utf8') !== text) writeFileSync(this.#at('hosts'), text);
    if (!isMounted) await this.#api.shell('mount --bind hosts /etc/hosts');
  }

  #prefixOf({ metadata, spec }: Resource): string[] {
    const { name } = metadata;
    const [container] = spec.containers;
    const mounts = container.volumeMounts.map(({ name: volume, mountPath }: Resource) => {
      const source = this.#fillVolume(
        `${volume}-${name}`,
        spec.volumes.find((each: Resource) => each.name === volume),
        metadata,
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

  #fillVolume(name: string, volume: Resource, metadata: Resource): string {
    const directory = this.#at(`volumes/${name}`);
    mkdirSync(join(directory, 'lost+found'), { recursive: true });
    const write = (file: string, content: string | Buffer) => writeFileSync(join(directory, file), content);
    for (const { configMap, secret, downwardAPI } of volume.projected?.sources ?? [volume]) {
      for (const { path, fieldRef } of downwardAPI?.items ?? [])
        write(path, metadata.annotations[/^metadata\.annotations\['(.*)'\]$/.exec(fieldRef.fieldPath)![1]!]);
      if (configMap === undefined && secret === undefined) continue;
      const { data } = configMap ? this.#named('ConfigMap', configMap.name) : this.#named('Secret', secret.secretName);
      const items = (configMap ?? secret).items ?? Object.keys(data).map((key) => ({ key, path: key }));
      for (const { key, path } of items) write(path, Buffer.from(data[key], secret ? 'base64' : 'utf8'));
    }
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

  #logOf(name: string): string {
    return readFileSync(this.#at(`${name}.log`), 'utf8').slice(-3000);
  }
}

function portOf(spec: Resource, name: string): number {
  return spec.containers[0].ports.find((port: Resource) => port.name === name).containerPort;
}
