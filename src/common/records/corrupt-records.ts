/**
 * The bytes are not valid record batches, records or compressed data. Readers throw it; validation returns error codes.
 */
export class CorruptRecords extends Error {
  override readonly name = 'CorruptRecords';
}
