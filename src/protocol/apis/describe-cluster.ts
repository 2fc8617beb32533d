import { OWN_TAG } from '../own-tag.ts';
import {
  api,
  array,
  bool,
  bytes,
  type Decoded,
  type Encodable,
  int8,
  int16,
  int32,
  message,
  string,
  struct,
} from '../schema.ts';

const request = message('DescribeClusterRequest', '0-2', '0+', {
  includeClusterAuthorizedOperations: bool('0+'),
  endpointType: int8('1+', { default: 1 }),
  includeFencedBrokers: bool('2+'),
  /**
   * Asks for `ticketAddress` instead of brokers. A console shows the ticket for its connection, and the broker then asks the issuer
   * with `isFromBroker`. See src/broker/authentication/address-tickets.ts.
   */
  addressTicket: struct(
    '0+',
    { issuer: int32('0+'), secret: bytes('0+'), isFromBroker: bool('0+') },
    { nullable: '0+', tag: OWN_TAG, default: null },
  ),
});

const response = message('DescribeClusterResponse', '0-2', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  endpointType: int8('1+', { default: 1 }),
  clusterId: string('0+'),
  controllerId: int32('0+', { default: -1 }),
  brokers: array('0+', {
    brokerId: int32('0+'),
    host: string('0+'),
    port: int32('0+'),
    rack: string('0+', { nullable: '0+', default: null }),
    isFenced: bool('2+'),
  }),
  clusterAuthorizedOperations: int32('0+', { default: -2147483648 }),
  /** Null if the ticket is not valid. */
  ticketAddress: string('0+', { nullable: '0+', tag: OWN_TAG, default: null }),
});

export const describeCluster = api({ key: 60, name: 'DescribeCluster', request, response });

export type DescribeClusterRequest = Decoded<typeof request>;
export type DescribeClusterResponse = Encodable<typeof response>;
