import type { Clock } from '../../../common/base/clock.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { Partition } from '../../replication/partition.ts';
import type { JobStateWriter } from './job-state-writer.ts';
import type { Schedules } from './schedules.ts';
import type { Tables } from './tables.ts';

/** The parts of a ledger that the other files in this directory depend on. */
export interface LedgerParts {
  readonly source: Partition;
  readonly clock: Clock;
  readonly state: Tables;
  readonly writer: JobStateWriter;
  readonly schedules: Schedules;
  readonly isClosed: boolean;
  /**
   * Yields to other work, then loads the records at `offset` from disk or tiered storage. Rejects if the ledger is
   * closed.
   */
  prepareRead(offset: Offset): Promise<void>;
}
