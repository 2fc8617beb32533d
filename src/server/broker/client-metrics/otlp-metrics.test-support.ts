/** Encodes metrics as clients send them. */

/** A field with bytes, at most 16 KiB. */
const field = (number: number, ...content: readonly Buffer[]): Buffer => {
  const bytes = Buffer.concat(content);
  const length = bytes.length < 128 ? [bytes.length] : [(bytes.length & 0x7f) | 0x80, bytes.length >> 7];
  return Buffer.concat([Buffer.from([number * 8 + 2, ...length]), bytes]);
};
const text = (number: number, value: string): Buffer => field(number, Buffer.from(value));

export const double = (value: number): Buffer => {
  const bytes = Buffer.alloc(9, 4 * 8 + 1);
  bytes.writeDoubleLE(value, 1);
  return bytes;
};
export const attribute = (key: string, value: string): Buffer => field(7, text(1, key), field(2, text(1, value)));
export const gauge = (name: string, ...point: readonly Buffer[]): Buffer =>
  field(2, text(1, name), field(5, field(1, ...point)));
export const metricsOf = (...metrics: readonly Buffer[]): Buffer => field(1, field(2, ...metrics));
