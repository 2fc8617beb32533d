import type { Clock } from '../../../common/base/clock.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { Partition } from '../../replication/partition.ts';
import type { FactWriter } from './fact-writer.ts';
import type { Schedules } from './schedules.ts';
import type { Tables } from './tables.ts';

/** What the files of this folder share of one ledger. */
export interface LedgerParts {
  readonly source: Partition;
  readonly clock: Clock;
  readonly state: Tables;
  readonly writer: FactWriter;
  readonly schedules: Schedules;
  readonly isClosed: boolean;
  /** Lets other work run, and loads the records at `offset` from the disk or the tier. Rejects if the ledger has closed. */
  prepareRead(offset: Offset): Promise<void>;
}
