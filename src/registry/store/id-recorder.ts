/** Brings the highest ids into the metadata. It works in the background, because a registration needs no controller. */
import { SluiceError } from '../../base/errors.ts';
import { backoffMs, sleep } from '../../base/scheduling/waiting.ts';
import type { CoordinatorContext } from '../../coordinator/runtime/coordinator.ts';
import { type HighestId, unrecordedSchemaIds } from '../../metadata/schema-ids.ts';

export interface IdRecorderContext extends Pick<CoordinatorContext, 'clock' | 'image' | 'logger'> {
  /** Sends SluiceRecordSchemaIds to the controller. */
  readonly recordIds: (contexts: HighestId[]) => Promise<{ readonly errorCode: number }>;
}

/** The first pause also follows a success, so that an import does not change the metadata for each schema. */
const BACKOFF = { firstMs: 200, maxMs: 10_000 };

/** Returns the function to call when `ids` may have risen. */
export function idRecorder(context: IdRecorderContext, ids: () => HighestId[], closed: AbortSignal): () => void {
  const { clock, image, logger, recordIds } = context;
  let isRunning = false;
  const attempt = async (unrecorded: HighestId[]): Promise<boolean> => {
    try {
      return (await recordIds(unrecorded)).errorCode === 0;
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      // Controllers of Apache Kafka and of earlier releases lack the API.
      logger.debug('Cannot record the highest schema ids', { reason: error.message });
      return false;
    }
  };
  const run = async (): Promise<void> => {
    isRunning = true;
    for (let failures = 0; !closed.aborted; ) {
      const unrecorded = unrecordedSchemaIds(image(), ids());
      if (unrecorded.length === 0) break;
      failures = (await attempt(unrecorded)) ? 0 : failures + 1;
      await sleep(clock, backoffMs(BACKOFF, failures + 1), { signals: [closed], keepsProcessAlive: false });
    }
    isRunning = false;
  };
  return () => {
    if (!isRunning) void run();
  };
}
