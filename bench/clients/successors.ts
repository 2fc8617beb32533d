/** Where the benchmarks find Confluent's client and @platformatic/kafka, and the Node that can load them. */
import { findSuccessor, type InstalledSuccessor, type Successor } from '../../test/harness/clients/successors.ts';

export async function installedSuccessor(name: Successor): Promise<InstalledSuccessor> {
  const { value, reason } = await findSuccessor(name);
  if (value === undefined) throw new Error(`${reason}\nLeave it out with --clients.`);
  return value;
}

/** Installs the successors among these clients. All clients run on one Node: theirs, or else this one. */
export async function nodeFor(clients: readonly string[]): Promise<string> {
  let node = process.execPath;
  for (const name of ['confluent', 'platformatic'] as const)
    if (clients.includes(name)) ({ node } = await installedSuccessor(name));
  return node;
}
