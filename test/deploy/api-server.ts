/** The real API server and controllers of Kubernetes, and a shell in which `helm` and `kubectl` use them. Nothing runs pods. */
import { spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { request as requestHttps } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { unusedConsecutivePorts } from '../harness/system/ports.ts';
import { endChild, endWithThisProcess, runSuccessfully } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';
import { findTool } from './tools.ts';

/** An object of the API server, which has checked its form. */
export type Resource = ReturnType<typeof JSON.parse>;

export interface ApiServer {
  /** The working directory of the shell. It has the repository's `deploy`. */
  readonly directory: string;
  /** Resolves with the output, and rejects if the command fails. */
  shell(command: string, input?: string): Promise<string>;
  /** For what uses the API server until the test ends. */
  beforeStop(close: () => Promise<void>): void;
  /** Much cheaper than kubectl. The path is below the pods of the namespace. Undefined if the pod is gone. */
  requestPods(method: string, path: string, body?: object): Promise<Resource>;
}

/** Undefined if a program is missing, which skips the test. */
export async function startApiServer(t: TestContext): Promise<ApiServer | undefined> {
  const directory = makeTemporaryDirectory('sluice-kubernetes');
  const children: ReturnType<typeof spawn>[] = [];
  const users: (() => Promise<void>)[] = [];
  t.after(async () => {
    for (const close of users) await close();
    for (const child of children) await endChild(child, 0);
    rmSync(directory, { recursive: true, force: true });
  });
  const at = (name: string) => join(directory, name);
  mkdirSync(at('bin'));
  symlinkSync(join(projectRoot, 'deploy'), at('deploy'));
  for (const name of ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl', 'helm'] as const) {
    const path = requireToolchain(t, await findTool(name));
    if (path === undefined) return undefined;
    symlinkSync(path, at(`bin/${name}`));
  }
  const start = (name: string, args: readonly string[]): void => {
    const log = openSync(at(`${name}.log`), 'w');
    children.push(spawn(at(`bin/${name}`), args, { cwd: directory, stdio: ['ignore', log, log] }));
    endWithThisProcess(children.at(-1)!);
  };
  const port = await unusedConsecutivePorts(3);
  const [etcd, peers] = [1, 2].map((offset) => `http://127.0.0.1:${port + offset}`);
  start('etcd', [`--listen-client-urls=${etcd}`, `--advertise-client-urls=${etcd}`, `--listen-peer-urls=${peers}`]);
  const token = randomUUID();
  writeFileSync(at('tokens'), `${token},admin,admin,system:masters\n`);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(at('accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
  start('kube-apiserver', [
    `--etcd-servers=${etcd}`,
    `--secure-port=${port}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    '--cert-dir=serving',
    '--token-auth-file=tokens',
    '--service-account-issuer=sluice-test',
    '--service-account-key-file=accounts.key',
    '--service-account-signing-key-file=accounts.key',
    '--service-cluster-ip-range=10.96.0.0/24',
    // These wait for controllers that do not run.
    '--disable-admission-plugins=ServiceAccount,StorageObjectInUseProtection',
  ]);
  const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority': at('serving/apiserver.crt') };
  const config = {
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
  writeFileSync(at('kubeconfig'), JSON.stringify(config), { mode: 0o600 });
  const environment = { PATH: `${at('bin')}:${process.env['PATH']}`, HOME: directory, KUBECONFIG: at('kubeconfig') };
  const shell = async (command: string, input = '') => {
    const options = { environment, input, workingDirectory: directory };
    return (await runSuccessfully('bash', ['-eo', 'pipefail', '-c', command], options)).stdout.toString();
  };
  await eventually(() => shell('kubectl get --raw /readyz && kubectl get namespace default'), { pauseMs: 1000 }).catch(
    (cause) => {
      throw new Error(readFileSync(at('kube-apiserver.log'), 'utf8').slice(-3000), { cause });
    },
  );
  start('kube-controller-manager', [
    '--kubeconfig=kubeconfig',
    '--controllers=statefulset,garbagecollector,disruption',
    '--leader-elect=false',
    '--secure-port=0',
  ]);
  await shell('kubectl label namespace default pod-security.kubernetes.io/enforce=restricted');
  await shell('kubectl create -f -', ['Issuer', 'Certificate'].map(definitionOf).join('\n'));
  await shell('kubectl wait --for=condition=Established crd --all');
  const ca = readFileSync(cluster['certificate-authority']);
  const requestPods = async (method: string, path: string, body?: object) => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${token}`, 'content-type': type };
    const request = requestHttps(`${cluster.server}/api/v1/namespaces/default/pods${path}`, { method, headers, ca });
    const [response] = await once(request.end(JSON.stringify(body)), 'response');
    const result: Resource = await json(response);
    if (response.statusCode === 404) return undefined;
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${result.message}`);
    return result;
  };
  return { directory, shell, requestPods, beforeStop: (close) => void users.push(close) };
}

/** Makes a kind of cert-manager known, without its schema. */
function definitionOf(kind: string): string {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  return JSON.stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.cert-manager.io` },
    spec: { group: 'cert-manager.io', scope: 'Namespaced', names: { kind, plural }, versions },
  });
}
