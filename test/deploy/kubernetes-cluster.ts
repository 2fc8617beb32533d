/** Kubernetes with one node, for the tests of the chart. It records which pods come and go. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SLUICE_VERSION } from '../../src/common/base/version.ts';
import { findBlocks } from '../harness/manual/blocks.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';
import { absent, requireToolchain } from '../harness/system/toolchain.ts';
import { AddOns } from './add-ons.ts';
import { type ApiServer, BROKER_PODS, type Resource, startApiServer } from './api-server.ts';
import { startKubelet } from './kubelet.ts';

/** The names in docs/guides/kubernetes.md. */
export const REPOSITORY = 'registry.example.com/sluice';
const IMAGES = [`${REPOSITORY}:${SLUICE_VERSION}`, `${REPOSITORY}:NEW_VERSION`];
const SYNC_PAUSE_MS = 300;
const DESCRIBE = `kubectl get pods -o wide; kubectl events --types Warning | tail -20
  for pod in $(kubectl get pods -o name); do kubectl logs $pod --prefix --tail 8 || true; done`;

/** Undefined if something is missing, which skips the test. `family` is that of all addresses in the cluster. */
export async function startKubernetes(t: TestContext, family: 4 | 6): Promise<Kubernetes | undefined> {
  if (!insideSandbox()) return requireToolchain(t, absent('no namespaces'));
  const api = await startApiServer(t, family);
  if (api === undefined || !requireToolchain(t, await startKubelet(api, IMAGES))) return undefined;
  const addOns = new AddOns(api);
  await addOns.open();
  return new Kubernetes(api, addOns);
}

export function isReady(pod: Resource): boolean {
  const conditions: Resource[] = pod?.status.conditions ?? [];
  return (
    !pod?.metadata.deletionTimestamp && conditions.some(({ type, status }) => type === 'Ready' && status === 'True')
  );
}

export class Kubernetes {
  readonly directory: string;
  readonly #api: ApiServer;
  #pods: Resource[] = [];
  /** The names of the brokers' pods in the order of their creation. */
  readonly created: string[] = [];
  /** A line for each time that a ready pod was deleted while another pod was not ready. */
  readonly unsafeStops: string[] = [];
  /** Runs when a pod has become ready. */
  onReady: (name: string) => void = () => undefined;

  constructor(api: ApiServer, addOns: AddOns) {
    this.#api = api;
    this.directory = api.directory;
    let isClosed = false;
    const watching = (async () => {
      for (; !isClosed; await sleep(SYNC_PAUSE_MS)) {
        this.#record(await api.list('api/v1', BROKER_PODS));
        await addOns.sync(this.#pods);
      }
    })();
    api.beforeStop(async () => {
      isClosed = true;
      await watching.catch(() => undefined);
    });
  }

  /** The pod of a broker, as it was a moment ago. */
  pod(name: string): Resource {
    return this.#pods.find(({ metadata }) => metadata.name === name);
  }

  /** Runs the commands under a heading of the Kubernetes guide, and returns their output. */
  async follow(heading: string, beforeLine?: (line: string) => Promise<void>): Promise<string> {
    let output = '';
    const blocks = findBlocks(['guides/kubernetes.md'], 'sh', heading);
    for (const line of blocks.flatMap(({ code }) => code.trimEnd().split('\n'))) {
      await beforeLine?.(line);
      output += await this.run(line);
    }
    return output;
  }

  /** Runs lines of bash, which have `helm` and `kubectl`. An error describes the pods. */
  run(lines: string, input?: string): Promise<string> {
    return this.#api
      .shell(lines, input)
      .catch(async (error: Error) => assert.fail(`${error.message}\n${await this.#api.shell(DESCRIBE)}`));
  }

  #record(pods: Resource[]): void {
    const same = (pod: Resource, list: Resource[]) => list.find(({ metadata }) => metadata.uid === pod.metadata.uid);
    for (const pod of this.#pods.filter(isReady)) {
      const now = same(pod, pods);
      if (now !== undefined && !now.metadata.deletionTimestamp) continue;
      const down = pods.filter((other) => other.metadata.name !== pod.metadata.name && !isReady(other));
      for (const { metadata } of down)
        this.unsafeStops.push(`${pod.metadata.name} stopped while ${metadata.name} was not ready`);
    }
    for (const pod of pods) {
      const before = same(pod, this.#pods);
      if (before === undefined) this.created.push(pod.metadata.name);
      if (isReady(pod) && !isReady(before)) this.onReady(pod.metadata.name);
    }
    this.#pods = pods;
  }
}
