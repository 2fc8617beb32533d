/** DescribeUserScramCredentials (50), version 0: the mechanisms and iterations of users, without any key. */
import {
  type DescribeUserScramCredentialsResponse,
  describeUserScramCredentials,
} from '../../../../common/protocol/apis/describe-user-scram-credentials.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { findDuplicates } from '../../../controller/duplicates.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

type Result = DescribeUserScramCredentialsResponse['results'][number];

export const handleDescribeUserScramCredentials = ({ quorum }: BrokerServices) =>
  handler(
    describeUserScramCredentials,
    [onCluster(Operation.describe)],
    ({ users }): DescribeUserScramCredentialsResponse => {
      const credentials = credentialsByUser(quorum.image());
      const named = (users ?? []).map(({ name }) => name);
      const duplicates = findDuplicates(named);
      const results = [...new Set(named.length === 0 ? credentials.keys() : named)].map((user): Result => {
        if (duplicates.has(user))
          return failure(user, ErrorCode.DUPLICATE_RESOURCE, `The request includes user ${user} twice.`);
        const credentialInfos = credentials.get(user);
        if (credentialInfos !== undefined)
          return { user, errorCode: ErrorCode.NONE, errorMessage: null, credentialInfos };
        return failure(user, ErrorCode.RESOURCE_NOT_FOUND, `User ${user} has no SCRAM credentials.`);
      });
      return { errorCode: ErrorCode.NONE, errorMessage: '', results };
    },
  );

function credentialsByUser({ security }: MetadataImage): Map<string, Result['credentialInfos']> {
  const byUser = new Map<string, Result['credentialInfos']>();
  for (const { name, mechanism, iterations } of security.scramCredentials.values()) {
    byUser.set(name, [...(byUser.get(name) ?? []), { mechanism, iterations }]);
  }
  return byUser;
}

function failure(user: string, errorCode: ErrorCode, errorMessage: string): Result {
  return { user, errorCode, errorMessage, credentialInfos: [] };
}
