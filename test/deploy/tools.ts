/** Finds the programs that the tests of deploy/ run. */
import { findCondaProgram, findOnPath } from '../harness/system/conda-program.ts';
import type { Available } from '../harness/system/toolchain.ts';

/** The package of conda-forge for each program. They are written in Go, and run from any folder. */
const PACKAGES = {
  helm: 'kubernetes-helm=4.2.0',
  'kube-apiserver': 'kubernetes-server=1.34.3',
  'kube-controller-manager': 'kubernetes-server=1.34.3',
  'kube-scheduler': 'kubernetes-server=1.34.3',
  kubelet: 'kubernetes-server=1.34.3',
  kubectl: 'kubernetes-client=1.34.3',
  etcd: 'etcd=3.4.16',
  docker: 'docker-cli=29.5.2',
  'docker-compose': 'docker-compose=5.5.1',
  prometheus: 'prometheus=2.34.0',
} as const;

export type Tool = keyof typeof PACKAGES | 'promtool';
export const TOOLS = [...Object.keys(PACKAGES), 'promtool'] as Tool[];

/** Returns the path of the program. */
export async function findTool(name: Tool): Promise<Available<string>> {
  // The package of conda-forge lacks it.
  if (name === 'promtool') return findOnPath(name, 'install the system package prometheus');
  return findCondaProgram(name, PACKAGES[name]);
}
