/** Names the lines that exceed a topic's max.message.bytes. The broker rejects them after later lines have been sent. */
import { type ProducerRecord, recordBytes } from '../../../../client/producer/producer-record.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { formatCount } from '../../output/progress.ts';

/** No topic has so low a limit, and a delivery callback for each small record would lower the throughput. */
const MIN_OVERSIZED_BYTES = 256;
const MAX_NAMED_LINES = 20;

export class OversizedLines {
  /** In the order of the input. Partitions report their failures in any order. */
  readonly #first: { readonly sequence: number; readonly location: string }[] = [];
  #count = 0;

  static mayInclude(record: ProducerRecord): boolean {
    return recordBytes(record) >= MIN_OVERSIZED_BYTES;
  }

  /** Ignores other errors, which are not the fault of one line. `sequence` is the record's place in the whole input. */
  add(error: unknown, sequence: number, location: string): void {
    if (!isTooLarge(error)) return;
    this.#count++;
    this.#first.push({ sequence, location });
    this.#first.sort((a, b) => a.sequence - b.sequence).splice(MAX_NAMED_LINES);
  }

  /** Adds the lines to the error that ends the command. */
  explain(failure: unknown): unknown {
    if (this.#count === 0) return failure;
    const unnamed = this.#count - this.#first.length;
    const more = unnamed === 0 ? '' : ` and ${formatCount(unnamed)} more`;
    const lines = `${this.#first.map(({ location }) => location).join(', ')}${more}`;
    const known = failure instanceof SluiceError ? failure : undefined;
    const message = isTooLarge(known?.code === 'TRANSACTION_ABORTED' ? known.cause : failure)
      ? `${lines}: ${messageOf(failure)}`
      : `${messageOf(failure)}; rejected as too large: ${lines}`;
    return new SluiceError(known?.code ?? 'UNEXPECTED', message, { remedy: known?.remedy, cause: failure });
  }
}

function isTooLarge(error: unknown): boolean {
  return error instanceof SluiceError && error.code === 'MESSAGE_TOO_LARGE';
}
