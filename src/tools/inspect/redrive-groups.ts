/**
 * Identifies redrive groups, the only groups that Sluice creates for its own use. They have no consumers, so they have
 * no lag.
 */
import { REDRIVE_SUFFIX } from '../../common/config-names/queues.ts';

interface Group {
  readonly id: string;
  readonly type?: string;
  /** Empty until a consumer joins the group, and kept after it has left. */
  readonly protocolType?: string;
  readonly members?: readonly unknown[] | undefined;
}

/** Returns the group whose redrives this group tracks, or undefined for an ordinary group. */
export function redriveOwnerOf({ id, type, protocolType, members = [] }: Group): string | undefined {
  if (!id.endsWith(REDRIVE_SUFFIX) || type === 'share' || protocolType || members.length > 0) return undefined;
  return id.slice(0, -REDRIVE_SUFFIX.length) || undefined;
}
