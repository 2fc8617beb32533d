/** The command that brokers, mirrors and restores print to get a tiered topic back from its store. */
import { shellCommand } from '../../../common/base/text/shell-command.ts';
import type { Uuid } from '../../../common/base/uuid.ts';

/** Without `--tier`, a topic that a backup has would end there. The id also chooses the cluster, if the store has several. */
export function restoreCommand(url: string, topicId: Uuid, ...flags: string[]): string {
  return shellCommand(['sluice', 'backup', 'restore', url, '--tier', url, `--topic=${topicId}`, ...flags]);
}
