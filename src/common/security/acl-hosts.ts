/** Matches the host of an ACL: `*`, an address, or a subnet such as `10.0.0.0/8`. */

import { BoundedMap } from '../base/collections/bounded-map.ts';
import { addressBytes, plainAddressBytes } from '../base/ip-address.ts';
import { WILDCARD } from './acl-types.ts';

/** Compares parsed addresses rather than strings, because Java writes `0:0:0:0:0:0:0:1` where Node writes `::1`. */
export function matchesHost(pattern: string, address: string): boolean {
  if (pattern === WILDCARD || pattern === address) return true;
  if (!/[:/]/.test(pattern) && !address.includes(':')) return false;
  const range = rangeOf(pattern);
  const client = rangeOf(address);
  // As in Kafka, `::/0` does not match IPv4 addresses.
  if (range === undefined || client?.totalBits !== range.totalBits) return false;
  if (range.zone !== undefined && client.zone !== undefined && range.zone !== client.zone) return false;
  return (range.value ^ client.value) >> BigInt(range.totalBits - range.prefixBits) === 0n;
}

/** False for a host name or a pattern such as `10.0.0.*`, which brokers store but never match. */
export function canMatchHost(pattern: string): boolean {
  return pattern === WILDCARD || rangeOf(pattern) !== undefined;
}

export function isSubnet(text: string): boolean {
  return text.includes('/') && rangeOf(text) !== undefined;
}

interface AddressRange {
  readonly value: bigint;
  readonly totalBits: number;
  readonly prefixBits: number;
  /** The IPv6 zone as an interface name. Java uses a numeric zone, which cannot be compared with Node's names. */
  readonly zone: string | undefined;
}

const MAX_KNOWN_RANGES = 10_000;
const ranges = new BoundedMap<string, AddressRange | undefined>(MAX_KNOWN_RANGES);
const MAX_HOST_LENGTH = 100;
const MAPPED_PREFIX_BITS = 96;

function rangeOf(text: string): AddressRange | undefined {
  if (text.length > MAX_HOST_LENGTH) return undefined;
  return ranges.getOrInsertComputed(text, parseRange);
}

function parseRange(text: string): AddressRange | undefined {
  const [, address = '', length] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const written = addressBytes(address);
  const writtenBits = written.length * 8;
  const bits = length === undefined ? writtenBits : Number(length);
  if (writtenBits === 0 || bits > writtenBits) return undefined;
  const bytes = bits >= MAPPED_PREFIX_BITS ? plainAddressBytes(address) : written;
  const totalBits = bytes.length * 8;
  const zone = /%(\D.*)/.exec(address)?.[1];
  return { value: BigInt(`0x${bytes.toString('hex')}`), totalBits, prefixBits: bits - writtenBits + totalBits, zone };
}
