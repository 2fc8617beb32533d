/** SluiceHoldCommits (21340), version 0: defers transaction commits while a backup takes its consistency point. */

import { TRANSACTION_STATE_TOPIC } from '../../../../common/config-names/system-topics.ts';
import { HoldStep, sluiceHoldCommits } from '../../../../common/protocol/apis/sluice-hold-commits.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleSluiceHoldCommits = ({ transactions, quorum }: BrokerServices) =>
  handler(
    sluiceHoldCommits,
    [onCluster(Operation.alter)],
    ({ holdId, step }) => {
      const { holds } = transactions;
      if (step === HoldStep.begin) holds.begin(holdId);
      const isHeld = holds.isHeldBy(holdId);
      const settled = isHeld ? transactions.settledPartitions() : [];
      if (isHeld && step === HoldStep.end) holds.end();
      const partitionCount = quorum.image().topics.byName.get(TRANSACTION_STATE_TOPIC)?.partitions.length ?? 0;
      return { errorCode: ErrorCode.NONE, isHeld, partitionCount, settled };
    },
    { onlyForSluice: true },
  );
