import { javaAddressText } from '../../../common/base/ip-address.ts';
import { ResourceType } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import type { Connection } from '../../connections/connection.ts';
import { sessionKey } from '../../connections/session-slots.ts';
import type { GroupClient } from '../../coordinator/group/group-type.ts';
import { MemberConnection } from '../../coordinator/group/member-connection.ts';
import type { RequestContext } from './handler.ts';

const MEMBER_CONNECTION = sessionKey<MemberConnection>('member connection');

/** Returns what a group stores about the client of a member. */
export function groupClientOf({ header, connection, access }: RequestContext): GroupClient {
  return {
    clientId: header.clientId ?? '',
    clientHost: `/${javaAddressText(connection.remoteAddress)}`,
    apiVersion: header.apiVersion,
    mayDescribe: (topic) => access.has(Operation.describe, ResourceType.topic, topic),
    connection: memberConnectionOf(connection),
  };
}

export function memberConnectionOf(connection: Connection): MemberConnection {
  const known = connection.state.get(MEMBER_CONNECTION);
  if (known !== undefined) return known;
  const created = new MemberConnection();
  connection.state.set(MEMBER_CONNECTION, created);
  connection.onPeerEnd(() => created.end(connection.isClosedByPeer ? 'client' : 'broker'));
  return created;
}
