/** Builds responses for requests that fail in whole or in part, or whose response is lost. */

import { isFileRegion, readPart } from '../../common/base/files/file-region.ts';
import { ZERO_UUID } from '../../common/base/uuid.ts';
import { FRAME_PREFIX_BYTES } from '../../common/network/frame-reader.ts';
import { joinParts } from '../../common/protocol/codec.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { decodeResponseFrame, encodeRequestFrame, encodeResponseFrame } from '../../common/protocol/frames.ts';
import { type DecodedRequest, expectsNoResponse } from '../../server/broker/requests/dispatch.ts';
import { errorResponse } from '../../server/broker/requests/error-response.ts';
import type { Reply } from '../../server/connections/reply-queue.ts';
import type { Values } from './split-request.ts';

/** The fields that tell which topic, partition or group an item of a response is about. */
const IDENTITY = [
  'groupId',
  'key',
  'name',
  'topic',
  'topicName',
  'topicId',
  'index',
  'partition',
  'partitionIndex',
  'resourceType',
  'resourceName',
];
const NO_LEADER = { leaderId: -1, leaderEpoch: -1 };
const NO_RECORDS = Buffer.alloc(0);

/** Later requests of the connection are not handled, as after a real disconnect. `reply` is the response that is lost. */
export function disconnect({ connection }: DecodedRequest, reply: Reply = 'none'): Reply {
  if (typeof reply !== 'string') for (const part of reply) if (isFileRegion(part)) part.release();
  connection.close();
  return 'close';
}

export function withBody(request: DecodedRequest, body: Values): DecodedRequest {
  const { handler, header } = request;
  if (handler.traits.forController !== true) return { ...request, body };
  // The controller gets the frame.
  const frame = joinParts(encodeRequestFrame(handler.api, header.apiVersion, header, body));
  return { ...request, body, frame: frame.subarray(FRAME_PREFIX_BYTES) };
}

/** The response in which `selected`, the body of the request or a part of it, has this error. */
export function errorsFor({ handler, header, body }: DecodedRequest, selected: Values, errorCode: ErrorCode): Values {
  const { api } = handler;
  const onlyItems = selected !== body;
  const special = onlyItems ? partitionErrors(api.name, selected, errorCode) : undefined;
  return special ?? errorResponse(api, header.apiVersion, selected, errorCode, { onlyItems });
}

/** For the APIs whose errors of partitions `errorResponse` cannot derive from the schema. */
function partitionErrors(name: string, request: Values, errorCode: ErrorCode): Values | undefined {
  const topics = (parent: Values, field: string, error: (partition: Values) => Values) =>
    (parent['topics'] as Values[]).map((topic) => ({ ...topic, partitions: (topic[field] as Values[]).map(error) }));
  if (name === 'Fetch') {
    const failed = { errorCode, highWatermark: -1, abortedTransactions: null, records: NO_RECORDS };
    const responses = topics(request, 'partitions', ({ partition }) => ({ partitionIndex: partition, ...failed }));
    return { errorCode: ErrorCode.NONE, sessionId: 0, responses };
  }
  if (name === 'ShareFetch' || name === 'ShareAcknowledge') {
    const failed = { errorCode, currentLeader: NO_LEADER, records: NO_RECORDS, acquiredRecords: [] };
    const responses = topics(request, 'partitions', ({ partitionIndex, acknowledgementBatches }) => ({
      partitionIndex,
      acknowledgeErrorCode: (acknowledgementBatches as unknown[]).length > 0 ? errorCode : ErrorCode.NONE,
      ...failed,
    }));
    return { responses };
  }
  const groups = name === 'OffsetFetch' ? (request['groups'] as Values[]) : [];
  if (groups.length === 0 || groups.some((group) => group['topics'] === null)) return undefined;
  const failed = { errorCode, committedOffset: -1, metadata: '' };
  return {
    groups: groups.map((group) => ({
      groupId: group['groupId'],
      errorCode: ErrorCode.NONE,
      topics: topics(group, 'partitionIndexes', (partitionIndex) => ({ partitionIndex, ...failed })),
    })),
  };
}

/** Responds with `errors` alone, or puts them into the response to the other parts of the request. */
export async function replyWith(request: DecodedRequest, errors: Values, reply?: Reply): Promise<Reply> {
  if (reply === 'close' || reply === 'none' || expectsNoResponse(request)) return disconnect(request);
  const { api } = request.handler;
  const { apiVersion, correlationId } = request.header;
  if (reply === undefined) return encodeResponseFrame(api, apiVersion, correlationId, errors);
  const { response } = await readResponse(request, reply);
  return encodeResponseFrame(api, apiVersion, correlationId, overlay(response!, errors));
}

/** Fails the whole request. */
export function reject(request: DecodedRequest, errorCode: ErrorCode, message?: string): Promise<Reply> {
  const { handler, header, body } = request;
  return replyWith(request, errorResponse(handler.api, header.apiVersion, body as Values, errorCode, { message }));
}

/** Reading releases the file regions of `given`, so the result has the reply to send instead. */
export async function readResponse(
  { handler, header }: DecodedRequest,
  given: Reply,
): Promise<{ readonly reply: Reply; readonly response?: Values }> {
  if (typeof given === 'string') return { reply: given };
  const frame = Buffer.concat(await Promise.all(given.map(readPart)));
  const { body } = decodeResponseFrame(handler.api, header.apiVersion, frame.subarray(FRAME_PREFIX_BYTES));
  return { reply: [frame], response: body };
}

/** Items with an error replace those of the response about the same thing, or are added. */
function overlay(response: Values, errors: Values): Values {
  if (errors['errorCode'] || errors['partitionErrorCode']) return errors;
  const result = { ...response };
  for (const [field, failed] of Object.entries(errors)) {
    const known = response[field];
    if (!Array.isArray(failed) || !Array.isArray(known)) continue;
    const items: Values[] = [...known];
    for (const item of failed as Values[]) {
      const at = items.findIndex((each) => isAboutSame(each, item));
      if (at === -1) items.push(item);
      else items[at] = overlay(items[at]!, item);
    }
    result[field] = items;
  }
  return result;
}

function isAboutSame(left: Values, right: Values): boolean {
  const isSet = (value: unknown) => value !== undefined && value !== null && value !== '' && value !== ZERO_UUID;
  const shared = IDENTITY.filter((field) => isSet(left[field]) && isSet(right[field]));
  return shared.length > 0 && shared.every((field) => left[field] === right[field]);
}
