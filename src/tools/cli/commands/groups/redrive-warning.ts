/** What the commands of groups say about a group that records the progress of redrives. */
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { redriveOwnerOf } from '../../../../server/inspect/redrive-groups.ts';
import { printMessage } from '../../output/output.ts';

const RISK =
  'If its offsets are deleted or moved back, the next redrive runs finished jobs again. If they move forward, it skips dead letters.';

export function warnOfRedriveGroup(group: Parameters<typeof redriveOwnerOf>[0]): void {
  const owner = redriveOwnerOf(group);
  if (owner === undefined) return;
  const purpose = `group ${group.id} records which dead letters of ${owner} were sent again, and needs no consumer.`;
  printMessage(visibleText(`warning: ${purpose} ${RISK}`));
}
