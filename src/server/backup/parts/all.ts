/** The parts that have an entry in the manifest. A new one joins backups and restores here. */
import type { BackupPart } from '../parts.ts';
import { queuesPart } from './queues.ts';

export const BACKUP_PARTS: readonly BackupPart[] = [queuesPart];
