/** Finds stray logs. No Kafka API reports them, so only directories on this machine are checked. */
import type { Admin } from '../../../../client/public/admin/admin.ts';
import { messageOf, systemErrorCode } from '../../../../common/base/errors.ts';
import type { FileSystem } from '../../../../common/base/files/file-system.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { formerLogKind, readMetaProperties } from '../../../../server/storage/formats.ts';
import type { Findings } from '../../../inspect/checks/findings.ts';
import { findLogs, type StoredLog, totalBytes } from '../../../repair/stored-logs.ts';
import { formatBytes, formatCounted } from '../../output/progress.ts';

const MAX_LISTED = 3;
const REMEDIES = {
  other:
    'They may be the only copy of these records. Stop the broker, and check what can be restored: sluice log restore-strays (docs/runbooks/recovery.md, "Stray logs").',
  whole:
    'These are the former logs of rebuilt replicas. Keep each until its replica is in sync, and follow any finding about its rebuild. After that, it may be the only copy of the records that the leader lost: read it with sluice log dump --records, and delete it only if you do not need them (docs/runbooks/recovery.md, "Stray logs").',
  remainder:
    'These are the remainders of former logs whose rebuild is complete, and cannot be restored. They may be the only copy of the records that the leader lost: read them with sluice log dump --records, and delete them once you do not need those records. The broker can keep running.',
};

export class StrayChecks {
  readonly #findings: Findings;
  readonly #fileSystem: FileSystem;
  readonly #checked = new Set<string>();

  constructor(findings: Findings, fileSystem: FileSystem) {
    this.#findings = findings;
    this.#fileSystem = fileSystem;
  }

  /**
   * Checks a directory that the user specified, reporting an error if it is not a data directory, so that a typo does
   * not go unnoticed.
   */
  checkGiven(directory: string): void {
    if (this.#clusterIdIn(directory) !== undefined) this.checkDirectory(directory);
    else
      this.#findings.error(
        'stray-logs',
        `${directory} is not the data directory of a node`,
        'Check that the path is correct, its disk is mounted, and this user can read it.',
      );
  }

  checkDirectory(directory: string, broker: BrokerId | null = null): void {
    if (this.#checked.has(directory) || !this.#fileSystem.exists(directory)) return;
    this.#checked.add(directory);
    try {
      const strays = findLogs([directory], { onlyStrays: true }, this.#fileSystem).filter(({ bytes }) => bytes > 0);
      this.#report(directory, strays, broker);
    } catch (error) {
      if (systemErrorCode(error) === undefined) throw error;
      const remedy = 'Run the command as the user that runs the broker.';
      this.#findings.note('stray-logs', `cannot look for stray logs: ${messageOf(error)}`, remedy, broker);
    }
  }

  #report(directory: string, strays: readonly StoredLog[], broker: BrokerId | null): void {
    if (strays.length === 0) {
      this.#findings.ok('stray-logs', `${directory} has no stray logs with records`, broker);
      return;
    }
    const kindOf = ({ name }: StoredLog) => formerLogKind(`${directory}/${name}`, this.#fileSystem) ?? 'other';
    for (const [kind, logs] of Map.groupBy(strays, kindOf)) {
      // One partition can have several kinds, so the topic does not tell which directory may be deleted.
      const names = [...new Set(logs.map(({ topic, name }) => (kind === 'other' ? topic : name)))];
      const listed = [...names.slice(0, MAX_LISTED), ...(names.length > MAX_LISTED ? ['...'] : [])].join(', ');
      const amount = `${formatCounted(logs.length, 'stray log')} with ${formatBytes(totalBytes(logs))}`;
      const message = `${directory} has ${amount} that clients cannot read (${listed})`;
      this.#findings.warning('stray-logs', message, REMEDIES[kind], broker);
    }
  }

  /** Returns undefined if the directory is unreadable or does not belong to a node. */
  #clusterIdIn(directory: string): string | undefined {
    try {
      return readMetaProperties(directory, this.#fileSystem)?.clusterId;
    } catch {
      return undefined;
    }
  }

  /** Treats a broker as local if its log directory exists on this machine and belongs to the same cluster. */
  async checkBrokers(admin: Admin, brokers: readonly BrokerId[], clusterId: string): Promise<void> {
    for (const { path, broker } of await admin.describeLogDirectories({ brokers, topics: [] })) {
      if (this.#clusterIdIn(path) === clusterId) this.checkDirectory(path, broker);
    }
  }
}
