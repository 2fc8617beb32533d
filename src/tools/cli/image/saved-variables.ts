/**
 * Variables that a tool of the image sets for the node of its container. They are in files, because the node and its health
 * check are other processes. Each tool has its own file, since they can run at the same time.
 */
import { dirname, join } from 'node:path';
import type { Environment } from '../../../server/config/config-providers.ts';
import { disk } from '../../../server/system/files/disk.ts';

const TOOLS = ['launch', 'kafka-storage', 'zookeeper-server-start', 'redpanda'] as const;
type Tool = (typeof TOOLS)[number];

export function containerPath(path: string): string {
  return join(process.env['SLUICE_CONTAINER_ROOT'] || '/', path);
}

/** Replaces what the tool has saved before. Null removes a variable. */
export function saveVariables(tool: Tool, variables: Readonly<Record<string, string | null | undefined>>): void {
  disk.makeDirectory(dirname(fileOf(tool)));
  disk.replaceFile(fileOf(tool), Buffer.from(JSON.stringify(variables)), 0o600);
}

export function containerEnvironment(): Environment {
  const environment = { ...process.env };
  for (const path of TOOLS.map(fileOf).filter((each) => disk.exists(each))) {
    const saved: Record<string, string | null> = JSON.parse(disk.readFile(path).toString());
    for (const [name, value] of Object.entries(saved)) environment[name] = value ?? undefined;
  }
  return environment;
}

function fileOf(tool: Tool): string {
  return containerPath(`/var/lib/sluice-image/${tool}.json`);
}
