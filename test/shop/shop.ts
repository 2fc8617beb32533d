/** A cluster with every kind of state, the notes about that state, and the check that compares the two. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Acl } from 'sluice';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { findReleasedSluice } from '../harness/sluice/released-sluice.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { VERSIONS, type Version } from './layout.ts';
import { PORTS_PER_SITE, Site, type SitePlan, succeeded } from './site.ts';
import { STATES } from './state/all.ts';
import { permissions, USERS } from './state/settings.ts';
import type { State, Visit } from './state/state.ts';

const TIMEOUT_MS = 30_000;
/** For a part that is expected to fail, and would otherwise use all of its time. */
const SHORT_TIMEOUT_MS = 15_000;
/** A part that takes longer hangs, even on a busy machine. */
const PART_TIMEOUT_MS = 90_000;
/** The check sends oversized and invalid records to verify the topics' configs. Those findings must not hide the silence of `doctor`. */
const CAUSED_BY_THE_CHECK = /^warning: .*Records are being rejected.*(MESSAGE_TOO_LARGE|INVALID_RECORD)/;

export type Ledger = Map<State, unknown>;
/** The message of each part of the check that has failed. */
export type Failures = Record<string, string>;

export class Shop {
  /** The cluster that applications use. After a restore, an action sets it to the new one. */
  site: Site;
  ledger: Ledger = new Map();
  /** An error that `doctor` may rightly report after the action, although applications notice nothing. */
  remainingError: RegExp | undefined;
  readonly #first: Site;
  readonly #cleanups: (() => unknown)[] = [];

  constructor(plan: SitePlan) {
    this.site = this.#first = new Site(plan);
  }

  /**
   * Uses all state as applications do. The part `doctor` fails if `sluice doctor` finds nothing although another part fails, or
   * an error although none does. `doubted` are the parts that are expected to fail.
   */
  async check(doubted: readonly string[] = []): Promise<Failures> {
    const failures = await this.#checkParts([...this.ledger.keys()], doubted);
    const hasFailed = Object.keys(failures).length > 0;
    const agrees = async () => {
      const problems = await this.doctor();
      if (hasFailed) assert.ok(problems.length > 0, 'no problems found');
      else
        assert.ok(
          !problems.some((each) => each.startsWith('error') && !this.remainingError?.test(each)),
          problems.join('; '),
        );
    };
    await eventually(agrees, { timeoutMs: hasFailed ? 0 : SHORT_TIMEOUT_MS, pauseMs: 500 }).catch((error) => {
      failures['doctor'] = describe(error);
    });
    return failures;
  }

  /** Business in the middle of an action: records are written, groups move on and jobs run. Nothing may fail. */
  async trade(states: readonly State[] = [...this.ledger.keys()]): Promise<void> {
    assert.deepEqual(await this.#checkParts(states, []), {});
  }

  async #checkParts(states: readonly State[], doubted: readonly string[]): Promise<Failures> {
    const failures: Failures = {};
    await this.visit((visit) => {
      const checks = states.map(async (state) => {
        const timeoutMs = doubted.includes(state.name) ? SHORT_TIMEOUT_MS : TIMEOUT_MS;
        await within(PART_TIMEOUT_MS, state.check({ ...visit, timeoutMs }, this.notes(state))).catch((error) => {
          failures[state.name] = describe(error);
        });
      });
      return Promise.all(checks);
    });
    return failures;
  }

  /** The errors and warnings of `sluice doctor`. */
  async doctor(): Promise<string[]> {
    const { stdout } = await this.site.attempt('doctor --json');
    const { findings } = JSON.parse(stdout) as { findings: { severity: string; message: string }[] };
    return findings
      .map(({ severity, message }) => `${severity}: ${message}`)
      .filter((line) => /^(error|warning)/.test(line) && !CAUSED_BY_THE_CHECK.test(line));
  }

  /** Adds those of the states that the shop lacks. */
  async stock(states: readonly State[] = STATES): Promise<void> {
    const added = states.filter((state) => !this.ledger.has(state) && (this.site.isSecured || !state.needsSecurity));
    const acls = added.flatMap((state) => state.permissions ?? []);
    await this.grant(acls);
    await this.visit((visit) => Promise.all(added.map(async (each) => this.ledger.set(each, await each.stock(visit)))));
    if (this.site.isSecured) this.notes(permissions).push(...acls);
  }

  /** Creates the users of the applications if they are missing, and gives them these rights. */
  async grant(acls: readonly Acl[]): Promise<void> {
    const { admin, isSecured } = this.site;
    if (!isSecured || acls.length === 0) return;
    if ((await admin.listUsers()).length === 0) succeeded(await admin.createUsers(USERS));
    succeeded(await admin.createAcls(acls));
    await this.site.spreadMetadata();
  }

  notes<Notes>(state: State<Notes>): Notes {
    return this.ledger.get(state) as Notes;
  }

  /** The clients are new, so they remember no schema and no leader. */
  async visit<T>(use: (visit: Visit) => Promise<T>): Promise<T> {
    const { site } = this;
    const [writer, reader] = [site.connect('writer'), site.connect('reader')];
    try {
      return await use({ site, admin: site.admin, writer, reader, timeoutMs: TIMEOUT_MS });
    } finally {
      await Promise.allSettled([writer, reader].map((client) => client.close({ timeoutMs: 1000 })));
    }
  }

  /** Nodes that start from now on run this version, with the options that it knows. */
  async install(version: Version): Promise<void> {
    const { site } = this;
    const main = version === 'current' ? MAIN : await findReleasedSluice(version);
    site.process = { ...site.process, main };
    site.options = Object.assign(
      {
        'sluice.http.listener': has(version, '78167f8') ? 'none' : undefined,
        'sluice.remote.storage.url': has(version, 'a6113bd7') ? site.plan.store.url('shop') : undefined,
      },
      ...statesOf(version).map(({ options }) => options),
    );
  }

  /** Machines for another cluster, with empty disks and a prefix of its own in the store. */
  async newSite(name: string): Promise<Site> {
    const site = new Site({ ...this.site.plan, root: this.path(name), ports: await unusedPorts(PORTS_PER_SITE) });
    site.process = this.site.process;
    site.options = { ...this.site.options, 'sluice.remote.storage.url': site.plan.store.url(name) };
    this.defer(() => site.close());
    return site;
  }

  /** A place beside the clusters, for copies and backups. */
  path(name: string): string {
    return join(this.#first.plan.root, '..', name);
  }

  /** Runs `cleanup` after the check. */
  defer(cleanup: () => unknown): void {
    this.#cleanups.unshift(cleanup);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#first.close();
    for (const cleanup of this.#cleanups) await cleanup();
  }
}

export function statesOf(version: Version): State[] {
  return STATES.filter(({ since = VERSIONS[0] }) => has(version, since));
}

function has(version: Version, since: Version): boolean {
  return VERSIONS.indexOf(since) <= VERSIONS.indexOf(version);
}

export function copyLedger(ledger: Ledger): Ledger {
  return new Map([...ledger].map(([state, notes]) => [state, structuredClone(notes)]));
}

/** Only ends what would hang. */
export function within<T>(limitMs: number, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`no result after ${limitMs} ms`)), limitMs);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

function describe(error: Error & { readonly code?: string }): string {
  return error.code === undefined || error.code === 'ERR_ASSERTION' ? error.message : `${error.code}: ${error.message}`;
}
