/**
 * Stops an auto-committing consumer if a `write` fails that was made while it had a record in progress. Neither a retry nor a dead
 * letter is safe instead: the handler may have buffered the output of earlier records, which a commit would then pass.
 */
import type { SluiceError } from '../../../common/base/errors.ts';
import type { ClientLog } from '../../base/client-log.ts';
import type { OutputConsumer, OutputDependent } from '../../cluster/pending-output.ts';

interface FailedWritesParts {
  readonly log: ClientLog;
  readonly hasRecordInProgress: () => boolean;
  readonly stop: (error: SluiceError) => void;
}

export class FailedWrites implements OutputConsumer, OutputDependent {
  /** Once this is set, nothing is committed. */
  failure: SluiceError | undefined;
  readonly #parts: FailedWritesParts;

  constructor(parts: FailedWritesParts) {
    this.#parts = parts;
  }

  dependentOfWrite(): OutputDependent | undefined {
    return this.#parts.hasRecordInProgress() ? this : undefined;
  }

  onWriteFailed(error: SluiceError): void {
    if (this.failure !== undefined) return;
    this.failure = error;
    this.#parts.log.warn(
      'a consumer stops because a write has failed that may be its output. To retry or dead-letter a record whose output fails, await send instead of write and flush.',
    );
    this.#parts.stop(error);
  }
}
