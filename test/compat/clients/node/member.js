/** The common part of the group members with Node clients. Their output is that of group_member.py. */

/** test/harness/clients/wall-time.ts explains this calculation. */
const offsetMs = Array.from({ length: 20_000 }, () => Date.now() - performance.now()).reduce((largest, difference) =>
  Math.max(largest, difference),
);
const nowMs = () => offsetMs + performance.now();

function report(event, value, { at = nowMs(), ...more } = {}) {
  process.stdout.write(`${JSON.stringify({ at, [event]: value, ...more })}\n`);
}

/** Each range is [partition, first, last]. */
export const reportRead = (ranges) => report('read', ranges);
/** Each element is [partition, committed offset]. */
export const reportCommitted = (offsets) => report('committed', offsets);
export const reportFailed = (error) => report('failed', String(error?.stack ?? error));

/** Collects offsets as ranges [partition, first, last] of consecutive ones. */
export class OffsetRanges {
  ranges = [];
  #lastRanges = new Map();

  add(partition, offset) {
    let range = this.#lastRanges.get(partition);
    if (range !== undefined && range[2] + 1 === offset) range[2] = offset;
    else {
      range = [partition, offset, offset];
      this.#lastRanges.set(partition, range);
      this.ranges.push(range);
    }
  }

  /** The offset to commit for each partition, as [partition, offset]. */
  offsetsToCommit() {
    return [...this.#lastRanges].map(([partition, range]) => [partition, range[2] + 1]);
  }
}

/** Reports the changes of the assignment, for clients that know only the whole assignment. */
export function trackAssignment() {
  let assigned = [];
  let lastAssigned = [];
  return {
    has: (partition) => assigned.includes(partition),
    update: (partitions, generation) => {
      const revoked = assigned.filter((partition) => !partitions.includes(partition));
      if (revoked.length > 0) report('revoked', revoked);
      const added = partitions.filter((partition) => !assigned.includes(partition));
      assigned = lastAssigned = [...partitions];
      report('assigned', added, { generation });
    },
    revokeAll: (at) => {
      if (assigned.length > 0) report('revoked', assigned, { at });
      assigned = [];
    },
    /** The broker had removed the member, so its last partitions may have had another owner before it gave them up. */
    loseAll: () => {
      report('lost', lastAssigned);
      assigned = [];
    },
  };
}

/** Leaves the group and exits on SIGTERM. */
export function leaveOnSigterm(leave) {
  process.once('SIGTERM', async () => {
    await leave().catch(reportFailed);
    report('closed', true);
    process.exit(0);
  });
}
