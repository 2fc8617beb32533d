/** What a kind of state has to say about itself. */
import type { Acl, Admin, Client } from 'sluice';
import type { Version } from '../layout.ts';
import type { Site, User } from '../site.ts';

export const DAY_MS = 86_400_000;

/** New clients of one cluster. `writer` and `reader` have only the rights that the kinds of state name. */
export interface Visit {
  readonly site: Site;
  readonly admin: Admin;
  readonly writer: Client;
  readonly reader: Client;
  /** How long to wait for something that may never happen. */
  readonly timeoutMs: number;
}

/** `Notes` is plain data: what applications know about the state. It names no cluster, so it also holds after a restore. */
export interface State<Notes = unknown> {
  /** The name of its part of the check. */
  readonly name: string;
  /** The first version that has it. Default: all have it. */
  readonly since?: Version;
  readonly needsSecurity?: boolean;
  /** Exactly those that the docs demand. */
  readonly permissions?: readonly Acl[];
  /** For the files of all nodes. */
  readonly options?: Readonly<Record<string, string>>;
  stock(visit: Visit): Promise<Notes>;
  /** Throws if the state differs from the notes. It also uses the state and notes that, so it can run again. */
  check(visit: Visit, notes: Notes): Promise<void>;
  /** Harms this state and no other, to show that `check` notices. */
  damage(visit: Visit, notes: Notes): Promise<unknown>;
}

export function allow(
  user: User,
  operation: Acl['operation'],
  resourceType: Acl['resourceType'],
  resourceName: string,
): Acl {
  const principal = `User:${user}`;
  return { principal, operation, resourceType, resourceName, patternType: 'literal', host: '*', permission: 'allow' };
}

export function topicPermissions(topic: string): Acl[] {
  return [allow('writer', 'write', 'topic', topic), allow('reader', 'read', 'topic', topic)];
}
