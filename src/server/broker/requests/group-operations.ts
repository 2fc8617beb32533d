/** The operations that a client may perform on described groups (KIP-430). */
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type Access, allowedBits } from '../../../common/security/access.ts';
import { ResourceType } from '../../../common/security/acl-types.ts';
import { GROUP_OPERATIONS } from '../../../common/security/operations.ts';

export function withAuthorizedOperations<Group extends { readonly groupId: string; readonly errorCode?: number }>(
  groups: readonly Group[],
  access: Access,
): (Group & { readonly authorizedOperations?: number })[] {
  return groups.map((group) => {
    if (group.errorCode !== ErrorCode.NONE) return group;
    return { ...group, authorizedOperations: allowedBits(access, GROUP_OPERATIONS, ResourceType.group, group.groupId) };
  });
}
