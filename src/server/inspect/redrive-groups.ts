/** The only groups that Sluice keeps for itself. No consumer reads in them, so they have no lag. */
import { REDRIVE_SUFFIX } from '../../common/config-names/queues.ts';

interface Group {
  readonly id: string;
  readonly type?: string;
  readonly members?: readonly unknown[] | undefined;
}

/** The group whose redrives this one records; undefined for a group of consumers. */
export function redriveOwnerOf({ id, type, members = [] }: Group): string | undefined {
  if (!id.endsWith(REDRIVE_SUFFIX) || type === 'share' || members.length > 0) return undefined;
  return id.slice(0, -REDRIVE_SUFFIX.length) || undefined;
}
