/** Estimates the heap used by the registry's state, and prevents clients from growing it past its limit. */
import type { StateLimit } from '../../system/state-limits.ts';
import { notPermitted } from '../errors.ts';
import type { RegistryState, SchemaVersion } from './registry-state.ts';
import type { Change } from './schema-store.ts';

/** The overhead of a version: its subject and its index entries. */
const VERSION_BYTES = 500;
const OBJECT_BYTES = 64;
const VALUE_BYTES = 24;

/** Throws if the changes would exceed `memory`. The last quarter of the limit is reserved for existing subjects. */
export function checkCapacity(changes: readonly Change[], state: RegistryState, memory: StateLimit): void {
  for (const change of changes) {
    const { subject, bytes } = growthOf(change, state);
    if (subject === null || bytes <= 0) continue;
    const exists = state.versions(subject).length > 0;
    // Always allow this, because a subject's mode may have to change before the subject can be deleted.
    if ((exists && change.type === 'setMode') || memory.hasCapacity(bytes, exists ? 'high' : 'low')) continue;
    memory.reportShortage();
    throw notPermitted(
      "The registry is full: schemas have reached their share of the broker's heap. " +
        'Delete subjects permanently, or increase --max-old-space-size in NODE_OPTIONS on all brokers.',
    );
  }
}

function growthOf(change: Change, state: RegistryState): { subject: string | null; bytes: number } {
  if (change.type === 'putVersion') {
    const { subject, version } = change.version;
    return { subject, bytes: versionBytes(change.version) - versionBytes(state.version(subject, version)) };
  }
  if (change.type === 'setConfig') {
    const { subject, config } = change;
    return { subject, bytes: entryBytes(subject, config) - entryBytes(subject, state.config(subject)) };
  }
  if (change.type !== 'setMode' || state.mode(change.subject) !== undefined) return { subject: null, bytes: 0 };
  return { subject: change.subject, bytes: entryBytes(change.subject, change.mode) };
}

export function versionBytes(version: SchemaVersion | undefined): number {
  return version === undefined ? 0 : VERSION_BYTES + jsonBytes(version);
}

/** The size of a config, mode or context entry. */
export function entryBytes(name: string | null, value: unknown): number {
  return value === undefined || value === null ? 0 : jsonBytes([name, value]);
}

/**
 * Counts keys too, because clients choose them. Iterative, because another registry may have stored any nesting depth.
 */
function jsonBytes(root: unknown): number {
  let bytes = 0;
  for (const left = [root]; left.length > 0; bytes += VALUE_BYTES) {
    const value = left.pop();
    if (typeof value === 'string') bytes += value.length * (Buffer.byteLength(value) === value.length ? 1 : 2);
    if (typeof value !== 'object' || value === null) continue;
    bytes += OBJECT_BYTES;
    for (const [key, field] of Object.entries(value)) left.push(key, field);
  }
  return bytes;
}
