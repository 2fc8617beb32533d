/**
 * Frees decompressed data as soon as it has been read. Native codecs tie their output to handles that only a full garbage
 * collection releases, and those collections cost about as much as decompression itself.
 */

/** `output` must be a codec's result for `input`, and no view of it may be used afterwards. */
export function freeOutput(output: Buffer, input: Buffer): void {
  const memory = output.buffer;
  // A short result may be part of Node's buffer pool, and a stored LZ4 block is part of the input.
  const mayBePooled = output.length < Buffer.poolSize / 2 && output.length < memory.byteLength;
  if (!mayBePooled && output.length > 0 && memory !== input.buffer) freeMemory(memory);
}

/** Every view of `memory` becomes empty, unless the memory is shared between threads. */
export function freeMemory(memory: ArrayBufferLike): void {
  if ('transfer' in memory) memory.transfer(0);
}

/** Concatenates the decompressed parts of `input`, which must not be used afterwards. */
export function joinOutput(parts: readonly Buffer[], input: Buffer): Buffer {
  if (parts.length === 1) return parts[0]!;
  const joined = Buffer.concat(parts);
  for (const part of parts) freeOutput(part, input);
  return joined;
}
