/** Converts IP addresses between text and the bytes that Envelope requests contain. */
import { isIP, SocketAddress } from 'node:net';

/** Returns 4 or 16 bytes, or none if the text is not an address. */
export function addressBytes(address: string): Buffer {
  const version = isIP(address);
  if (version === 4) return Buffer.from(address.split('.').map(Number));
  if (version === 0) return Buffer.alloc(0);
  const [plain = ''] = address.split('%');
  // The last part can be an IPv4 address.
  const text = plain.replace(/\d+\.\d+\.\d+\.\d+$/, (four) => {
    const bytes = four.split('.').map(Number);
    return `${((bytes[0]! << 8) | bytes[1]!).toString(16)}:${((bytes[2]! << 8) | bytes[3]!).toString(16)}`;
  });
  const [left = '', right] = text.split('::');
  const groupsOf = (part: string): number[] =>
    part === '' ? [] : part.split(':').map((group) => Number.parseInt(group, 16));
  const [start, end] = [groupsOf(left), groupsOf(right ?? '')];
  const bytes = Buffer.alloc(16);
  for (const [index, group] of start.entries()) bytes.writeUInt16BE(group, 2 * index);
  for (const [index, group] of end.entries()) bytes.writeUInt16BE(group, 16 - 2 * (end.length - index));
  return bytes;
}

/** Returns an empty text unless there are 4 or 16 bytes. */
export function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  if (bytes.length !== 16) return '';
  const groups = Array.from({ length: 8 }, (_, index) => bytes.readUInt16BE(2 * index).toString(16));
  return new SocketAddress({ address: groups.join(':'), family: 'ipv6' }).address;
}
