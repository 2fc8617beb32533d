import { createHash } from 'node:crypto';
import type { SchemaContent } from './registry-state.ts';

const GUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** The GUID that another registry has stored with a schema, or else the MD5 of its content. */
export function guidOf({ schema, references, otherFields }: SchemaContent): string {
  const { guid, metadata, ruleSet } = otherFields ?? {};
  if (typeof guid === 'string' && GUID.test(guid)) return guid;
  const hash = createHash('md5').update(schema);
  for (const { name, subject, version } of references) {
    const versionBytes = Buffer.alloc(4);
    versionBytes.writeInt32BE(version | 0);
    hash.update(name).update(subject).update(versionBytes);
  }
  for (const part of [metadata, ruleSet]) if (part !== undefined && part !== null) hash.update(JSON.stringify(part));
  const hex = hash.digest('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}
