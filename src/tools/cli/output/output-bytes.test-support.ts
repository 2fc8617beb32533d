import type { OutputPiece } from './record-writer.ts';

/** What a `RecordWriter` writes for these pieces. */
export function outputBytes(pieces: readonly OutputPiece[]): Buffer {
  return Buffer.concat(pieces.map((piece) => (typeof piece === 'string' ? Buffer.from(piece) : piece)));
}
