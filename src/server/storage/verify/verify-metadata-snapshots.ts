/** Checks the snapshots of the metadata log: whole batches, valid checksums, header and footer. */
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum, wholeBatchBytes } from '../../../common/records/bounds.ts';
import { ControlType, controlTypeOf } from '../../../common/records/control.ts';
import { readRecords } from '../../../common/records/reader.ts';
import type { Findings } from './finding.ts';

const SUFFIX = '.checkpoint';

export function verifyMetadataSnapshots(directory: string, findings: Findings, fileSystem: FileSystem): void {
  for (const { name } of fileSystem.list(directory)) {
    if (!name.endsWith(SUFFIX)) continue;
    const path = `${directory}/${name}`;
    const problem = problemOf(fileSystem.readFile(path));
    if (problem === undefined) continue;
    const recovery = 'the next startup ignores it and uses an older snapshot, if there is one';
    findings.add({ severity: 'error', path, problem, recovery });
  }
}

function problemOf(bytes: Buffer): string | undefined {
  const types: number[] = [];
  for (let at = 0; at < bytes.length;) {
    const size = wholeBatchBytes(bytes, at);
    if (size <= 0) return `there is no complete batch at byte ${at}`;
    if (!matchesChecksum(bytes, at)) return `the batch at byte ${at} does not match its checksum`;
    if (batch.isControl(batch.attributes(bytes, at))) {
      for (const { key } of readRecords(bytes, at)) types.push(controlTypeOf(key));
    }
    at += size;
  }
  if (types[0] !== ControlType.SNAPSHOT_HEADER) return 'the header is missing';
  return types.at(-1) === ControlType.SNAPSHOT_FOOTER ? undefined : 'the footer is missing';
}
