/**
 * The key map stores hashes instead of keys, so a collision would delete a record. This is a universal hash with four lanes modulo
 * the prime 2^31 - 1. The 16-bit digits of each block are multiplied by a random Toeplitz matrix, which gives one sum per lane. A lane's
 * sums are the coefficients of a polynomial that is evaluated at a random point, and the key's length is added.
 *
 * Any two keys of at most n blocks collide with a probability of at most n^4 / 2^120. That also holds for keys that a client chose to
 * collide, because each compaction draws its secret after they were written. Two of a billion 120-byte keys collide in fewer than one
 * of 10^18 compactions.
 *
 * All arithmetic is exact in doubles. JavaScript has no fast 64-bit integers, which makes SipHash three times slower.
 */
import { hkdfSync } from 'node:crypto';

/** Random words from which all coefficients are derived. */
export type HashSecret = Uint32Array;

export const SECRET_WORDS = 4;
const LANES = 4;
export const HASH_WORDS: number = LANES;
const PRIME = 2 ** 31 - 1;
/** A block's 60 digits and the two halves of the previous result make 62 products below 2^47, whose sum is below 2^53. */
const BLOCK_BYTES = 120;
/** Lane j multiplies digit i by diagonal i + j. */
const DIAGONALS = BLOCK_BYTES / 2 + LANES - 1;

/** The diagonals of the matrix, and then each lane's point. All are below 2^31. */
export function deriveCoefficients(secret: HashSecret): Float64Array {
  const length = DIAGONALS + LANES;
  const random = Buffer.from(hkdfSync('sha256', secret, '', '', 4 * length));
  return Float64Array.from({ length }, (_, index) => random.readUInt32LE(4 * index) >>> 1);
}

export class KeyHasher {
  readonly #coefficients: Float64Array;
  /** Each point times 2^16. */
  readonly #shiftedPoints: Float64Array;
  /** The keys of a batch are in the same bytes, so they share a view. */
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = new DataView(this.#bytes.buffer);

  constructor(coefficients: Float64Array) {
    this.#coefficients = coefficients;
    this.#shiftedPoints = coefficients.slice(DIAGONALS).map((point) => (point * 2 ** 16) % PRIME);
  }

  /** Writes the hash of the `length` bytes at `from` to `out`, one word per lane. */
  hash(bytes: Uint8Array, from: number, length: number, out: Int32Array, outAt: number): void {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    }
    const view = this.#view;
    const diagonals = this.#coefficients;
    const end = from + length;
    let sum0 = 0;
    let sum1 = 0;
    let sum2 = 0;
    let sum3 = 0;
    for (let at = from; at < end;) {
      if (at > from) {
        // If long keys are rare, V8 does not inline these calls. Without `+`, it would then box the sums of all keys.
        sum0 = +this.#timesPoint(sum0, 0);
        sum1 = +this.#timesPoint(sum1, 1);
        sum2 = +this.#timesPoint(sum2, 2);
        sum3 = +this.#timesPoint(sum3, 3);
      }
      // A window of five diagonals slides along, two digits at a time.
      let first = diagonals[0]!;
      let second = diagonals[1]!;
      let third = diagonals[2]!;
      for (let next = 3; at < end && next < DIAGONALS; at += 4, next += 2) {
        const word = at + 4 <= end ? view.getInt32(at, true) : partialWord(bytes, at, end);
        const low = word & 0xffff;
        const high = word >>> 16;
        const fourth = diagonals[next]!;
        const fifth = diagonals[next + 1]!;
        sum0 += low * first + high * second;
        sum1 += low * second + high * third;
        sum2 += low * third + high * fourth;
        sum3 += low * fourth + high * fifth;
        first = third;
        second = fourth;
        third = fifth;
      }
    }
    out[outAt] = reduce(sum0 + length);
    out[outAt + 1] = reduce(sum1 + length);
    out[outAt + 2] = reduce(sum2 + length);
    out[outAt + 3] = reduce(sum3 + length);
  }

  #timesPoint(sum: number, lane: number): number {
    const word = reduce(sum);
    return (word & 0xffff) * this.#coefficients[DIAGONALS + lane]! + (word >>> 16) * this.#shiftedPoints[lane]!;
  }
}

/** The one to three bytes before `end`, little endian. */
function partialWord(bytes: Uint8Array, at: number, end: number): number {
  let word = 0;
  for (let next = end - 1; next >= at; next--) word = (word << 8) | bytes[next]!;
  return word;
}

/** A 32-bit word whose unsigned value is congruent to `sum`. It need not be the smallest: equal keys still get equal words. */
function reduce(sum: number): number {
  return (sum - Math.floor(sum / 2 ** 31) * PRIME) | 0;
}
