import type { Clock } from '../../../common/base/clock.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { produce } from '../../../common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { encodeResponseFrame } from '../../../common/protocol/frames.ts';
import type { Api } from '../../../common/protocol/schema.ts';
import type { Reply } from '../../connections/reply-queue.ts';
import { errorResponse } from './error-response.ts';
import type { RequestHeader } from './handler.ts';
import type { RequestErrors } from './request-errors.ts';

/** The minimum time between two log messages about the same failure. */
const LOG_INTERVAL_MS = 60_000;
const MAX_FAILURES = 200;

interface Failure {
  loggedMs: number;
  countSince: number;
}

/**
 * Responds to requests whose handler threw an error. The client gets an error response and keeps its connection. The log gets
 * one message for each kind of failure, and then at most one a minute.
 */
export class HandlerFailures {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #errors: RequestErrors | undefined;
  readonly #failures = new BoundedMap<string, Failure>(MAX_FAILURES);

  constructor(dependencies: { readonly clock: Clock; readonly logger: Logger; readonly errors?: RequestErrors }) {
    this.#errors = dependencies.errors;
    this.#clock = dependencies.clock;
    this.#logger = dependencies.logger;
  }

  replyTo(api: Api, header: RequestHeader, request: unknown, error: unknown): Reply {
    this.#log(api, header, error);
    // A client that expects no response notices the failure only if the connection closes.
    if (api.key === produce.key && (request as { readonly acks: number }).acks === 0) return 'close';
    const { apiVersion, correlationId } = header;
    const response = errorResponse(api, apiVersion, request, ErrorCode.UNKNOWN_SERVER_ERROR);
    this.#errors?.countIn(api, apiVersion, response);
    return encodeResponseFrame(api, apiVersion, correlationId, response);
  }

  #log(api: Api, { apiVersion, clientId }: RequestHeader, error: unknown): void {
    const reason = messageOf(error);
    const key = `${api.key} ${reason}`;
    const nowMs = this.#clock.monotonicMs();
    const failure = this.#failures.get(key);
    if (failure !== undefined && nowMs - failure.loggedMs < LOG_INTERVAL_MS) {
      failure.countSince++;
      return;
    }
    this.#failures.set(key, { loggedMs: nowMs, countSince: 0 });
    // A SluiceError is an operational error. Only a bug needs a stack trace.
    const stack = error instanceof Error && !(error instanceof SluiceError) ? { stack: error.stack } : {};
    this.#logger.error('Request failed', {
      request: api.name,
      version: apiVersion,
      clientId,
      reason,
      ...(failure === undefined ? {} : { timesSince: failure.countSince }),
      ...stack,
    });
  }
}
