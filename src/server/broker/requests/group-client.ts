import { javaAddressText } from '../../../common/base/ip-address.ts';
import { ResourceType } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import type { GroupClient } from '../../coordinator/group/group-type.ts';
import type { RequestContext } from './handler.ts';

/** Returns what a group stores about the client of a member. */
export function groupClientOf({ header, connection, access }: RequestContext): GroupClient {
  return {
    clientId: header.clientId ?? '',
    clientHost: `/${javaAddressText(connection.remoteAddress)}`,
    apiVersion: header.apiVersion,
    mayDescribe: (topic) => access.has(Operation.describe, ResourceType.topic, topic),
  };
}
