/** The steps that can delay the append of a Produce request. A check that never waits belongs in append.ts instead. */
import { produce } from '../../../../common/protocol/apis/produce.ts';
import * as batch from '../../../../common/records/batch.ts';
import type { ServedPartition } from '../../../replication/served-partition.ts';
import { type CostlyBatch, isSurelyQuick } from '../../../storage/logs.ts';
import type { RequestUsage } from '../../quotas/client-quotas.ts';
import type { ClientProtocol, TransactionalWrite, Verification } from '../../transactions/transaction-verifier.ts';
import { isTransactional, type PartitionWrite, type ProduceOperation } from './produce-operation.ts';

export interface Stage {
  /**
   * Completes the stage and returns true if that cannot involve a wait. It runs for every request, so it must be cheap. It must
   * also be idempotent, because a request that leaves the fast path starts over.
   */
  tryPass(operation: ProduceOperation): boolean;
  /** Completes the stage after `tryPass` returned false. Returns undefined if it did not have to wait after all. */
  run(operation: ProduceOperation, usage: RequestUsage | undefined): Promise<unknown> | undefined;
}

/** Smaller requests skip disk backpressure. Pausing their connection after the append is enough to bound memory. */
const MIN_WAITING_BYTES = 16 * 1024;

/** Logs are loaded lazily after a restart, and created in the background. No stage may look up a partition before this one. */
export const openLogs: Stage = {
  tryPass({ dependencies, writes }) {
    const { replicas } = dependencies.services;
    if (!replicas.hasUnopened) return true;
    for (const { topic, partition } of writes) if (replicas.needsOpening(topic, partition)) return false;
    return true;
  },
  run: (operation) =>
    operation.pauseConnectionDuring(operation.dependencies.services.replicas.untilOpen(operation.writes)),
};

/** Delays a large request while the write queue of one of its disks is full. */
export const waitForDisk: Stage = {
  tryPass: (operation) => findSaturated(operation) === undefined,
  run: (operation) =>
    operation.pauseConnectionDuring(findSaturated(operation)?.log.backpressure.untilCapacity(operation.recordBytes)),
};

function findSaturated(operation: ProduceOperation): ServedPartition | undefined {
  if (operation.recordBytes < MIN_WAITING_BYTES) return undefined;
  for (const write of operation.writes) {
    const target = operation.partitionOf(write);
    if (typeof target !== 'number' && !target.log.backpressure.hasCapacity) return target;
  }
  return undefined;
}

/** Checks the records of topics with schema validation, which may need a lookup in the registry. */
export const validateSchemas: Stage = {
  tryPass(operation) {
    const { topicSchemas } = operation.dependencies.services;
    for (const write of operation.writes) {
      // The lookup rejects a topic that does not exist yet, and might require validation by the time of the append.
      if (typeof operation.partitionOf(write) !== 'number' && topicSchemas.demandOf(write.topic) !== null) return false;
    }
    return true;
  },
  run(operation) {
    const { topicSchemas } = operation.dependencies.services;
    const checks = operation.writes.flatMap((write) => {
      const { records } = write;
      const target = operation.partitionOf(write);
      const demand = topicSchemas.demandOf(write.topic);
      return typeof target === 'number' || demand === null || records === null
        ? []
        : { write, target, demand, records };
    });
    return withResult(topicSchemas.check(checks), (rejections) => {
      for (const [at, { write }] of checks.entries()) write.rejection ??= rejections[at];
    });
  },
};

/** Asks the transaction coordinator before a transaction's first records in a partition (KIP-890). */
export const verifyTransaction: Stage = {
  tryPass(operation) {
    if (operation.request.transactionalId === null) return true;
    const checks = transactionChecksOf(operation);
    const results = operation.dependencies.services.transactionVerifier.verifyOpen(checks, protocolOf(operation));
    if (results !== undefined) storeVerifications(checks, results);
    return results !== undefined;
  },
  run(operation) {
    const { transactionVerifier } = operation.dependencies.services;
    const checks = transactionChecksOf(operation);
    const verifying = transactionVerifier.verify(operation.request.transactionalId!, checks, protocolOf(operation));
    return withResult(verifying, (results) => storeVerifications(checks, results));
  },
};

type TransactionCheck = TransactionalWrite & { readonly write: PartitionWrite };

function transactionChecksOf(operation: ProduceOperation): TransactionCheck[] {
  const checks: TransactionCheck[] = [];
  for (const write of operation.writes) {
    const { records } = write;
    const target = operation.partitionOf(write);
    if (records === null || typeof target === 'number' || !isTransactional(records)) continue;
    checks.push({
      write,
      target,
      records,
      producerId: batch.producerId(records, 0),
      producerEpoch: batch.producerEpoch(records, 0),
      baseSequence: batch.baseSequence(records, 0),
    });
  }
  return checks;
}

function protocolOf({ version }: ProduceOperation): ClientProtocol {
  return {
    addsPartitions: version >= produce.since.addsPartitions,
    knowsAbortable: version >= produce.since.abortable,
  };
}

function storeVerifications(checks: readonly TransactionCheck[], results: readonly Verification[]): void {
  for (const [at, { write }] of checks.entries()) {
    const result = results[at];
    if (result !== undefined && 'errorCode' in result) write.rejection = result;
    else write.verification = result;
  }
}

/** Moves expensive per-record work (validation and recompression) off the event loop. The append does cheap work itself. */
export const recompress: Stage = {
  tryPass(operation) {
    const batches = costlyBatchesOf(operation);
    if (batches === undefined || isSurelyQuick(batches)) return true;
    operation.prepared = operation.dependencies.preparer.tryValidate(batches, operation.version);
    return operation.prepared !== undefined;
  },
  run(operation, usage) {
    const preparing = operation.dependencies.preparer.prepare(costlyBatchesOf(operation) ?? [], {
      produceVersion: operation.version,
      onLaterWork: (workMs) => usage?.countLaterWork(workMs),
    });
    const waiting = withResult(preparing, (prepared) => {
      operation.prepared = prepared;
    });
    return operation.pauseConnectionDuring(waiting);
  },
};

/** Undefined if the broker needs only the batch headers. */
function costlyBatchesOf(operation: ProduceOperation): CostlyBatch[] | undefined {
  let batches: CostlyBatch[] | undefined;
  for (const write of operation.writes) {
    const target = operation.partitionOf(write);
    if (typeof target === 'number' || write.records === null || write.rejection !== undefined) continue;
    const costly = target.costOf(write.records);
    if (costly === undefined) continue;
    batches ??= [];
    batches.push(costly);
  }
  return batches;
}

/** Calls `use` synchronously if the result is already available. */
function withResult<Result>(
  result: Result | Promise<Result>,
  use: (result: Result) => void,
): Promise<void> | undefined {
  if (result instanceof Promise) return result.then(use);
  use(result);
  return undefined;
}
