/**
 * `explore` for tests in other processes. The search runs here, and the test's process polls for the next run. Each run has
 * its own cluster and control server, so a call that outlives its run cannot affect the next one.
 */

import { checked, flag, oneOf } from '../../client/base/arguments.ts';
import { systemClock } from '../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { Sleeper } from '../../common/base/scheduling/waiting.ts';
import type { TestClusterOptions } from '../cluster-options.ts';
import { type FrontEnd, runExploration } from '../explore/exploration.ts';
import { checkSearchOptions, type SearchOptions } from '../explore/explore-options.ts';
import type { Output } from '../explore/report/search-progress.ts';
import { type Language, SYNTAXES } from '../explore/report/syntax.ts';
import { type RunResult, withoutReset } from '../explore/run.ts';
import { loopbackDelivery } from '../explore/turns.ts';
import { addressesOf, type ControlServer, serveCalls } from './call-server.ts';
import { type ControlCalls, controlCalls, only, withOptions } from './control-calls.ts';
import { type ControlledCluster, controlledCluster } from './controlled-cluster.ts';
import { Mailbox } from './mailbox.ts';
import { RemoteService, remoteError } from './remote-service.ts';

const MAX_SEARCHES = 100;

export class RemoteSearches {
  readonly calls: ControlCalls;
  readonly #searches = new Map<number, RemoteSearch>();
  #lastId = 0;

  constructor(cluster: ControlledCluster) {
    this.calls = {
      explore: withOptions(({ topics, language = 'javascript', isTerminal = false, ...options }) => {
        checkSearchOptions(options as SearchOptions);
        checked('language', language, oneOf(...Object.keys(SYNTAXES)));
        checked('isTerminal', isTerminal, flag);
        if (this.#searches.size >= MAX_SEARCHES) {
          const remedy = 'Call stopExploring after each search.';
          throw new SluiceError('INVALID_ARGUMENT', `the cluster already has ${MAX_SEARCHES} searches`, { remedy });
        }
        const style = { isTerminal, syntax: SYNTAXES[language as Language] };
        this.#searches.set(
          ++this.#lastId,
          new RemoteSearch(cluster.cloneOptions(topics), options as SearchOptions, style),
        );
        return this.#lastId;
      }),
      finishRun: only(['id', 'error'], ({ id, error }) => this.#get(id).finishRun(remoteError(error))),
      nextRun: only(['id'], ({ id }) => this.#get(id).nextRun()),
      stopExploring: only(['id'], ({ id }) => {
        const search = this.#get(id);
        return search.stop().finally(() => this.#searches.delete(id));
      }),
    };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#searches.values()].map((search) => search.stop()));
  }

  #get(id: number): RemoteSearch {
    const search = this.#searches.get(id);
    if (search !== undefined) return search;
    throw new SluiceError('INVALID_ARGUMENT', `the cluster has no search ${JSON.stringify(id)}`, {
      remedy: 'Pass the result of explore.',
    });
  }
}

class RemoteSearch {
  readonly #steps = new Mailbox<object>();
  readonly #stopped = new AbortController();
  readonly #ended: Promise<void>;
  readonly #untilRequested = new Sleeper();
  /** Whether the test's process has asked for a run that it has not got yet. */
  #isRequested = false;
  /** Set while the test function runs. */
  #finishTest: ((error: Error | undefined) => void) | undefined;
  #output = '';
  readonly #warnings: string[] = [];

  constructor(cluster: TestClusterOptions, options: SearchOptions, style: Pick<Output, 'isTerminal' | 'syntax'>) {
    const frontEnd: FrontEnd = {
      ...style,
      write: (text) => {
        this.#output += text;
      },
      warn: (message) => void this.#warnings.push(message),
      withTest: (perform) => this.#withTest(perform),
    };
    this.#ended = runExploration(cluster, { ...options, signal: this.#stopped.signal }, frontEnd).then(
      (exploration) => this.#steps.put({ action: 'pass', ...exploration }),
      (error: Error & { remedy?: string; replay?: string; errorId?: number }) => {
        const { remedy, replay, errorId } = error;
        const message = `${messageOf(error)}${remedy === undefined ? '' : `\ntry: ${remedy}`}`;
        this.#steps.put({ action: 'fail', message, replay, errorId, warnings: this.#warnings });
      },
    );
  }

  async nextRun(): Promise<object> {
    this.#isRequested = this.#finishTest === undefined;
    if (this.#isRequested) this.#untilRequested.wake();
    return { ...(await this.#steps.take()), output: this.#takeOutput() };
  }

  finishRun(error: Error | undefined): void {
    if (this.#finishTest === undefined) throw new SluiceError('INVALID_ARGUMENT', 'the search has no unfinished run');
    this.#finishTest(error);
    this.#finishTest = undefined;
  }

  async stop(): Promise<object> {
    const reason = new SluiceError('CLIENT_CLOSED', 'the search was stopped');
    this.#stopped.abort(reason);
    this.#finishTest?.(reason);
    this.#untilRequested.wake();
    await this.#ended;
    return { output: this.#takeOutput() };
  }

  async #withTest(perform: Parameters<FrontEnd['withTest']>[0]): Promise<RunResult> {
    // A test function that has outlived its timeout must not use up the time of the next run.
    if (!this.#isRequested && !this.#stopped.signal.aborted) await this.#untilRequested.sleep(systemClock, undefined);
    const service = new RemoteService();
    let opening: Promise<ControlServer> | undefined;
    try {
      return await perform(async (running, run, supervised) => {
        const cluster = withoutReset(controlledCluster(running));
        opening = serveCalls(service.calls(controlCalls(cluster), run, supervised));
        const addresses = addressesOf(cluster, await opening);
        this.#isRequested = false;
        await new Promise<void>((resolve, reject) => {
          this.#finishTest = (error) => (error === undefined ? resolve() : reject(error));
          this.#steps.put({ action: 'run', cluster: addresses });
        });
      });
    } finally {
      service.end();
      await loopbackDelivery();
      await (await opening)?.[Symbol.asyncDispose]();
    }
  }

  #takeOutput(): string {
    const output = this.#output;
    this.#output = '';
    return output;
  }
}
