/** Loads the optional package koffi, through which the broker makes the Linux system calls that Node lacks. */
import { endianness } from 'node:os';
import { loadKoffi } from '../../../common/base/process/load-package.ts';

/** The part of koffi that is used here; its own types are `any`. */
export interface Koffi {
  load(path: null): { func(name: string, result: string, parameters: readonly string[]): NativeFunction };
  alloc(type: string, length: number): unknown;
  address(pointer: unknown): bigint;
  view(pointer: unknown, length: number): ArrayBuffer;
  errno(): number;
}
export interface NativeFunction {
  (...values: number[]): number | bigint;
  async(...values: [...number[], (error: unknown, result: number) => void]): void;
}

/** Returns undefined without koffi, on systems other than 64-bit Linux, and by default if SLUICE_NO_FFI=1 is set. */
export function openFfi<Calls>(
  bind: (koffi: Koffi) => Calls,
  isEnabled: boolean = process.env['SLUICE_NO_FFI'] !== '1',
): Calls | undefined {
  if (!isEnabled || process.platform !== 'linux' || endianness() !== 'LE') return undefined;
  if (!['x64', 'arm64', 'riscv64', 'loong64'].includes(process.arch)) return undefined;
  try {
    return bind(loadKoffi() as Koffi);
  } catch {
    // koffi is not installed or was built for another C library. Callers use their portable alternative, and the broker
    // logs at startup which one is in use.
    return undefined;
  }
}
