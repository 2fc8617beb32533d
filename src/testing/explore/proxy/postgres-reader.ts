/**
 * Finds the statements in a PostgreSQL connection: https://www.postgresql.org/docs/current/protocol-message-formats.html
 *
 * Only Query and Bind messages are requests. A pool opens connections and prepares statements as timing demands, so
 * counting those steps would give a statement another number in each run.
 */

import { PostgresFailure } from './postgres-failure.ts';
import { type StatementKind, statementKind } from './statement-kinds.ts';
import { type FoundRequest, type Segment, summarizeSql } from './summaries.ts';

const PROTOCOL_MAJOR = 3;
/** The major version field of SSLRequest, GSSENCRequest and CancelRequest. */
const SPECIAL_MAJOR = 1234;
const STARTUP_HEADER_BYTES = 8;
const MAX_STARTUP_BYTES = 10_000;
/** Only this many bytes of a longer message are buffered and examined. */
const MAX_EXAMINED_BYTES = 8192;
const MAX_STATEMENTS = 1000;

export function isPostgresStartup(chunk: Buffer): boolean {
  if (chunk.length < STARTUP_HEADER_BYTES || chunk.readUInt32BE(0) !== chunk.length) return false;
  return chunk.length <= MAX_STARTUP_BYTES && [PROTOCOL_MAJOR, SPECIAL_MAJOR].includes(chunk.readUInt16BE(4));
}

export class PostgresReader {
  /** The server has agreed to TLS or GSSAPI encryption, so this reader is of no further use. */
  isEncrypted = false;
  readonly failure = new PostgresFailure();
  /** The messages up to the StartupMessage have no type byte. */
  #phase: 'startup' | 'negotiating' | 'messages' = 'startup';
  #buffered: Buffer = Buffer.alloc(0);
  /** What is left of a message whose start has been passed on. */
  #remainingBytes = 0;
  /** The SQL of prepared statements, by name. */
  readonly #statements = new Map<string, string>();
  #previous: Pick<FoundRequest, 'summary' | 'content' | 'values'> | undefined;
  #transaction: { hasWritten: boolean } | undefined;

  read(chunk: Buffer): Segment[] {
    const segments: Segment[] = [];
    let rest = Buffer.concat([this.#buffered, chunk]);
    while (rest.length > 0) {
      let request: FoundRequest | undefined;
      if (this.#remainingBytes === 0) {
        const lengthAt = this.#phase === 'messages' ? 1 : 0;
        if (rest.length < lengthAt + 4) break;
        const size = lengthAt + Math.max(4, rest.readUInt32BE(lengthAt));
        const examinedBytes = Math.min(size, MAX_EXAMINED_BYTES);
        if (rest.length < examinedBytes) break;
        request = this.#examine(rest.subarray(0, examinedBytes));
        this.#remainingBytes = size;
      }
      const bytes = rest.subarray(0, this.#remainingBytes);
      segments.push(request === undefined ? { bytes } : { bytes, request });
      this.#remainingBytes -= bytes.length;
      rest = rest.subarray(bytes.length);
    }
    this.#buffered = rest;
    return segments;
  }

  /** Returns the bytes for the client. */
  onResponse(chunk: Buffer): Buffer {
    if (this.#phase === 'messages') return this.failure.rewrite(chunk);
    if (this.#phase === 'negotiating') this.isEncrypted = chunk.toString('latin1', 0, 1) !== 'N';
    this.#phase = 'startup';
    return chunk;
  }

  #examine(message: Buffer): FoundRequest | undefined {
    if (this.#phase !== 'messages') {
      const isSpecial = message.length >= STARTUP_HEADER_BYTES && message.readUInt16BE(4) === SPECIAL_MAJOR;
      this.#phase = isSpecial ? 'negotiating' : 'messages';
      return undefined;
    }
    const body = message.toString('utf8', 5);
    const [first = '', second = ''] = body.split('\0', 2);
    switch (message.toString('latin1', 0, 1)) {
      case 'Q':
        // The rest of a longer query may have more statements.
        return this.#statement(
          first,
          { parameters: '', values: first },
          message.length < MAX_EXAMINED_BYTES ? statementKind(first) : 'unknown',
        );
      case 'B':
        return this.#statement(this.#statements.get(second) ?? 'prepared statement', {
          parameters: body.slice(second.length + 2),
          values: boundValues(message),
        });
      case 'P':
        this.#statements.set(first, second);
        if (this.#statements.size > MAX_STATEMENTS) this.#statements.delete(this.#statements.keys().next().value!);
        return undefined;
      default:
        return undefined;
    }
  }

  /** A COMMIT is named after the statement before it, so that the transactions of a poller do not shift its number. */
  #statement(
    sql: string,
    { parameters, values }: Record<'parameters' | 'values', string>,
    kind = statementKind(sql),
  ): FoundRequest {
    const effect = this.#effectOf(kind);
    const summary = summarizeSql(sql);
    const previous = this.#previous;
    if (previous !== undefined && /^(commit|end|rollback) ?;?$/i.test(summary)) {
      return { ...previous, ...effect, summary: `${summary} after ${previous.summary}` };
    }
    this.#previous = { summary, content: sql + parameters, values };
    return { ...this.#previous, ...effect };
  }

  #effectOf(kind: StatementKind): Pick<FoundRequest, 'kind' | 'isDurable' | 'transaction'> {
    if (kind === 'begin') this.#transaction ??= { hasWritten: false };
    const transaction = this.#transaction;
    if (kind === 'end' || kind === 'unknown') {
      this.#transaction = undefined;
      return { kind, transaction, isDurable: kind === 'unknown' || transaction?.hasWritten !== false };
    }
    if (kind === 'write' && transaction !== undefined) transaction.hasWritten = true;
    return { kind, transaction, isDurable: kind === 'write' && transaction === undefined };
  }
}

/** The parameters of a Bind message, which may be truncated. Unlike text, most binary integers start with a control byte. */
function boundValues(message: Buffer): string {
  const formatsAt = message.indexOf(0, message.indexOf(0, 5) + 1) + 1;
  if (formatsAt + 2 > message.length) return '';
  const countAt = formatsAt + 2 + 2 * message.readUInt16BE(formatsAt);
  const values: string[] = [];
  for (let at = countAt + 2; at + 4 <= message.length && values.length < message.readUInt16BE(countAt);) {
    const value = message.subarray(at + 4, at + 4 + Math.max(0, message.readInt32BE(at)));
    const isInteger = [2, 4, 8].includes(value.length) && value[0]! < 0x20;
    values.push(String(isInteger ? BigInt(`0x${value.toString('hex')}`) : value));
    at += 4 + value.length;
  }
  return values.join(' ');
}
