/**
 * A fault point: something that can go wrong at one record or proxied request. Its name does not depend on timing, so
 * another run can reach the same point.
 */

import { partitionName } from '../../common/base/units.ts';

export interface Point extends RecordPlace {
  readonly type: PointType;
  /** Set for a request through `run.proxy`. Such a point has no record: its topic is empty, and its partition and offset are -1. */
  readonly request?: ProxiedRequest;
}

export interface RecordPlace {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** The group that consumes the record. Not set for writes. */
  readonly group?: string;
}

export interface ProxiedRequest {
  /** The proxies of a run are numbered from 1, in the order in which they were created. */
  readonly proxy: number;
  /** The request without its values, such as `DELETE FROM carts WHERE id = ?` or `POST /charges`. */
  readonly summary: string;
  /** Requests with the same summary are numbered from 1. */
  readonly occurrence: number;
}

/**
 * In the order in which `explore` tries them. A crash at a Kafka request or a delivery races with the proxied requests in
 * flight, so `crash-before-request` comes first: its replay is exact.
 */
export const POINT_TYPES = [
  'lose-commit',
  'lose-response',
  'lose-transaction-response',
  'rebalance',
  'change-leader',
  'crash-before-request',
  'crash-before-write',
  'crash-before-commit',
  'crash-after-commit',
  'crash-before-delivery',
  'fail-send',
  'fail-request',
  'disconnect-request',
  'lose-request-response',
  'http-error',
  'lag-partition',
  'lag-topic',
  'zombie',
  'crash-on-delivery',
] as const;

export type PointType = (typeof POINT_TYPES)[number];

/** A proxied call fails, and the service keeps running. */
export const FAILED_CALL_TYPES: readonly PointType[] = [
  'fail-request',
  'disconnect-request',
  'lose-request-response',
  'http-error',
];
export const REQUEST_POINT_TYPES: readonly PointType[] = ['crash-before-request', ...FAILED_CALL_TYPES, 'zombie'];

/** `subject` is the record or request. */
const SENTENCES: Record<PointType, (subject: string, point: Point) => string> = {
  'lose-commit': (record, { group }) => `group ${group} lost its commit of ${record}`,
  'lose-response': (record) => `the response to the write of ${record} was lost`,
  'lose-transaction-response': (record) => `the response to the end of the transaction with ${record} was lost`,
  rebalance: (record, { group }) => `group ${group} rebalanced when it got ${record}`,
  'change-leader': (record) => `a leader was elected at ${record}`,
  'crash-before-request': (request) => `the service died before ${request} reached its server`,
  'crash-before-write': (record) => `the service died before it wrote ${record}`,
  'crash-before-commit': (record, { group }) => `the service died before group ${group} committed ${record}`,
  'crash-after-commit': (record, { group }) => `the service died just after group ${group} committed ${record}`,
  'crash-before-delivery': (record, { group }) => `the service died just before group ${group} received ${record}`,
  'fail-send': (record) => `the send of ${record} failed while the service kept running`,
  'fail-request': (request) => `${request} failed while the service kept running`,
  'disconnect-request': (request) => `the connection closed before ${request} reached its server`,
  'lose-request-response': (request) => `${request} reached its server, but the response was lost`,
  'http-error': (request) => `${request} was answered with status 503`,
  'lag-partition': (record, { group }) => `group ${group} received ${record} later than other partitions' records`,
  'lag-topic': (_, { group, topic }) => `group ${group} received topic ${topic} later than other topics`,
  zombie: (request) => `the service stalled at ${request}, and resumed after a second instance had taken over`,
  'crash-on-delivery': (record, { group }) => `the service died just after group ${group} received ${record}`,
};

/** Describes what happened when the fault was injected at this point. */
export function describePoint(point: Point): string {
  const { type, topic, partition, offset, request } = point;
  const subject =
    request === undefined
      ? `${partitionName(topic, partition)} offset ${offset}`
      : `"${request.summary}" (occurrence ${request.occurrence}, proxy ${request.proxy})`;
  return SENTENCES[type](subject, point);
}

export function requestPoint(type: PointType, request: ProxiedRequest): Point {
  return { type, topic: '', partition: -1, offset: -1, request };
}

/**
 * For example `lose-commit orders-0@1 billing` or `zombie proxy-1#2 POST /charges`. The group or summary is last, because it
 * can have any character.
 */
export function pointName({ type, topic, partition, offset, group, request }: Point): string {
  if (request !== undefined) return `${type} proxy-${request.proxy}#${request.occurrence} ${request.summary}`;
  return `${type} ${partitionName(topic, partition)}@${offset}${group === undefined ? '' : ` ${group}`}`;
}

/** Returns undefined if the text is not a result of `pointName`. */
export function parsePoint(name: string): Point | undefined {
  const type = POINT_TYPES.find((each) => name.startsWith(`${each} `));
  if (type === undefined) return undefined;
  if (REQUEST_POINT_TYPES.includes(type)) {
    const [, proxy, occurrence, summary] = /^\S+ proxy-(\d+)#(\d+) (.*)$/s.exec(name) ?? [];
    if (summary === undefined) return undefined;
    return requestPoint(type, { proxy: Number(proxy), summary, occurrence: Number(occurrence) });
  }
  const [, topic, partition, offset, group] = /^\S+ (\S+)-(\d+)@(\d+)(?: (.*))?$/s.exec(name) ?? [];
  if (topic === undefined) return undefined;
  return { type, topic, partition: Number(partition), offset: Number(offset), ...(group !== undefined && { group }) };
}

/** The records of a partition from `from` to before `to`. */
export interface RecordRange extends Omit<RecordPlace, 'offset'> {
  readonly from: number;
  readonly to: number;
}

export function* placesIn(ranges: readonly RecordRange[]): Generator<RecordPlace> {
  for (const { from, to, ...where } of ranges)
    for (let offset = from; offset < to; offset++) yield { ...where, offset };
}

export function rangeWith(place: RecordPlace, ranges: readonly RecordRange[]): RecordRange | undefined {
  return ranges.find(
    ({ topic, partition, group, from, to }) =>
      topic === place.topic &&
      partition === place.partition &&
      group === place.group &&
      from <= place.offset &&
      place.offset < to,
  );
}
