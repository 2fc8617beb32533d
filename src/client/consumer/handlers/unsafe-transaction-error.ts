import { SluiceError } from '../../../common/base/errors.ts';
import { errorChain } from '../../base/describe-error.ts';

/** The application uses transactions in a way that cannot be exactly-once. A handler loop stops instead of blaming the record. */
export class UnsafeTransactionError extends SluiceError {
  /** The transaction wraps the error, and the handler may do so again. */
  static findIn(error: unknown): SluiceError | undefined {
    return errorChain(error).find((each) => each instanceof UnsafeTransactionError);
  }
}

const VIOLATIONS = {
  outsideCall:
    "commitOffsets must be part of a running call of the handler, but its transaction has outlived that call or was started outside its handler's async context, for example by a timer or a task queue",
  secondTransaction: 'the handler used commitOffsets in a second transaction, but the first commits the whole call',
  manualCommit: 'the handler used consumer.commit() during its transaction, which an abort would not undo',
};

export type Violation = keyof typeof VIOLATIONS;

export function violationError(violation: Violation): SluiceError {
  const remedy =
    'In each call of the handler, await one transaction that calls transaction.commitOffsets(consumer). To put many records into one transaction, use runBatches.';
  return new UnsafeTransactionError('TRANSACTION_ABORTED', VIOLATIONS[violation], { remedy });
}
