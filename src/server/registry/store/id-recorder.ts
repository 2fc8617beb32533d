/**
 * Records the highest schema IDs in the cluster metadata: new IDs before they are written to `_schemas`, and all others
 * in the background. Registration does not depend on a controller, so without one it continues after a warning.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { backoffMs, sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { CoordinatorContext } from '../../coordinator/runtime/coordinator.ts';
import { type HighestId, recordedSchemaIds, unrecordedSchemaIds } from '../../metadata/schema-ids.ts';

export interface IdRecorderContext extends Pick<CoordinatorContext, 'clock' | 'image' | 'logger'> {
  /** Sends SluiceRecordSchemaIds to the controller. */
  readonly recordIds: (contexts: HighestId[]) => Promise<{ readonly errorCode: number }>;
}

/**
 * The initial backoff also follows a success, so that another registry's writes do not update the metadata for every
 * schema.
 */
const BACKOFF = { firstMs: 200, maxMs: 10_000 };
/** About half a minute, which is longer than a controller election. */
const FAILURES_BEFORE_WARNING = 8;
const MAX_RESERVE_MS = 2000;
const NO_CONTROLLER = 'the controller is unavailable, or runs Apache Kafka or an earlier release';

export interface IdRecorder {
  /** Must be called when the highest IDs may have increased. */
  onChange(): void;
  /** Resolves when the metadata contains these IDs, or when a warning has been logged that it does not. */
  reserve(ids: HighestId[]): Promise<void>;
}

export function idRecorder(context: IdRecorderContext, ids: () => HighestId[], closed: AbortSignal): IdRecorder {
  const { clock, image, logger, recordIds } = context;
  let isRunning = false;
  let hasWarned = false;
  /** Only the first registration waits for an unavailable controller. */
  let isControllerAway = false;
  const warnOnce = (reason: string): void => {
    if (hasWarned) return;
    hasWarned = true;
    logger.warn(
      'The highest schema IDs are not recorded in the cluster metadata. If _schemas is lost, restore it before registering schemas, or IDs will be reused',
      { reason },
    );
  };
  const attempt = async (unrecorded: HighestId[]): Promise<boolean> => {
    try {
      if ((await recordIds(unrecorded)).errorCode !== 0) return false;
      // The next outage gets its own warning.
      if (isControllerAway) hasWarned = false;
      isControllerAway = false;
      return true;
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      // Apache Kafka controllers and those of earlier releases do not support this API.
      logger.debug('Cannot record the highest schema ids', { reason: error.message });
      return false;
    }
  };
  const run = async (): Promise<void> => {
    isRunning = true;
    for (let failures = 0; !closed.aborted;) {
      const unrecorded = unrecordedSchemaIds(image(), ids());
      if (unrecorded.length === 0) {
        const recorded = recordedSchemaIds(image());
        if (ids().some((each) => each.highestId > 0 && !recorded.has(each.context)))
          warnOnce('there are too many contexts, or a context name is too long');
        break;
      }
      failures = (await attempt(unrecorded)) ? 0 : failures + 1;
      if (failures === FAILURES_BEFORE_WARNING) warnOnce(NO_CONTROLLER);
      await sleep(clock, backoffMs(BACKOFF, failures + 1), { signals: [closed], keepsProcessAlive: false });
    }
    isRunning = false;
  };
  return {
    onChange() {
      if (!isRunning) void run();
    },
    async reserve(newIds) {
      if (isControllerAway || (await withTimeout(clock, MAX_RESERVE_MS, attempt(newIds)))) return;
      isControllerAway = true;
      warnOnce(NO_CONTROLLER);
    },
  };
}
