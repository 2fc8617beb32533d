/**
 * Adds a library search path to an ELF executable, like `patchelf --set-rpath`, so that users need no extra tool to build
 * an archive. Nothing in the file moves: the entry takes one of the spare slots that GNU ld leaves in the dynamic section,
 * and the path overwrites a string that has no effect. The offsets are those of elf(5).
 */

const ELF_64_MAGIC = '\x7fELF\x02';
const SHT_DYNAMIC = 6;
const DT_NULL = 0n;
const DT_RUNPATH = 29n;
const DYNAMIC_ENTRY_BYTES = 16;
/** GCC's startup code has a weak reference to this function of libitm. Node does not link libitm, so it is null under any name. */
const UNUSED_SYMBOL = '_ITM_deregisterTMCloneTable';

interface Section {
  readonly type: number;
  readonly start: number;
  readonly end: number;
  /** For the dynamic section, the index of its string table. */
  readonly link: number;
}

export function addRunPath(executable: Buffer, path: string): void {
  check(executable.toString('latin1', 0, ELF_64_MAGIC.length) === ELF_64_MAGIC, 'it is not a 64-bit ELF file');
  check(Buffer.byteLength(path) <= UNUSED_SYMBOL.length, 'the path is too long');
  const view = new DataView(executable.buffer, executable.byteOffset, executable.length);
  const isLittleEndian = executable[5] === 1;
  const sections = readSections(view, isLittleEndian);
  const dynamic = sections.find(({ type }) => type === SHT_DYNAMIC);
  check(dynamic !== undefined, 'it has no dynamic section');

  let entry = dynamic.start;
  while (view.getBigUint64(entry, isLittleEndian) !== DT_NULL) entry += DYNAMIC_ENTRY_BYTES;
  // Another DT_NULL must follow to end the section.
  check(entry + 2 * DYNAMIC_ENTRY_BYTES <= dynamic.end, 'its dynamic section has no spare entry');
  const { start, end } = sections[dynamic.link]!;
  const strings = executable.subarray(start, end);
  const offset = strings.indexOf(`\0${UNUSED_SYMBOL}\0`) + 1;
  check(offset > 0, `it does not refer to ${UNUSED_SYMBOL}`);

  strings.write(`${path}\0`, offset);
  view.setBigUint64(entry, DT_RUNPATH, isLittleEndian);
  view.setBigUint64(entry + 8, BigInt(offset), isLittleEndian);
}

function readSections(view: DataView, isLittleEndian: boolean): Section[] {
  const uint64 = (position: number): number => Number(view.getBigUint64(position, isLittleEndian));
  return Array.from({ length: view.getUint16(0x3c, isLittleEndian) }, (_, index) => {
    const header = uint64(0x28) + index * view.getUint16(0x3a, isLittleEndian);
    const start = uint64(header + 0x18);
    return {
      type: view.getUint32(header + 0x04, isLittleEndian),
      start,
      end: start + uint64(header + 0x20),
      link: view.getUint32(header + 0x28, isLittleEndian),
    };
  });
}

function check(condition: boolean, problem: string): asserts condition {
  if (!condition)
    throw new Error(`cannot add a library path to Node.js, because ${problem}: build with a release from nodejs.org`);
}
