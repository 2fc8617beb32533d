/** Requests to the mirror coordinator, which is the broker with the lowest ID. Specific to Sluice. */
import { SluiceError } from '../../common/base/errors.ts';
import { sleep } from '../../common/base/scheduling/waiting.ts';
import { newUuid } from '../../common/base/uuid.ts';
import { sluiceMirrors } from '../../common/protocol/apis/sluice-mirrors.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { brokerError } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type {
  MirrorCalls,
  MirrorChange,
  MirrorPlan,
  MirrorProblem,
  MirrorPromotionOptions,
  MirrorSummary,
  MirrorSwitch,
  MirrorVerification,
  MirrorVerifyOptions,
  NewMirror,
} from './mirror-types.ts';
import type { CallSettings } from './with-controller.ts';

/** A dedicated connection, because a call can block on the source cluster and must not delay other requests. */
const CONNECTION = 'mirrors';
const CUTOVER_POLL_MS = 200;
const DEFAULT_CUTOVER_TIMEOUT_MS = 300_000;

export function callMirrors<Action extends keyof MirrorCalls>(
  cluster: Cluster,
  action: Action,
  request: MirrorCalls[Action][0],
  { signal }: CallSettings,
): Promise<MirrorCalls[Action][1]> {
  const body = Buffer.from(JSON.stringify(request));
  let hint = -1;
  return cluster.retrying(signal, async () => {
    await cluster.fetchMetadata([]);
    const ids = cluster.brokers.map(({ id }) => id);
    const broker = ids.includes(hint) ? hint : Math.min(...ids);
    hint = -1;
    const connection = await cluster.connection(broker, CONNECTION);
    if (!connection.versions.serves(sluiceMirrors)) {
      throw new SluiceError('UNSUPPORTED_VERSION', `broker ${broker} does not support mirrors`, {
        remedy:
          'Connect to the destination cluster. All of its brokers must run a Sluice version that supports mirroring.',
      });
    }
    const response = await connection.request(sluiceMirrors, { action, body });
    if (response.errorCode === ErrorCode.NONE) return JSON.parse(response.body.toString());
    if (response.errorCode === ErrorCode.NOT_COORDINATOR) hint = response.coordinator;
    throw brokerError(
      response.errorCode,
      request === null ? 'mirrors' : `mirror ${request.name}`,
      response.errorMessage,
    );
  });
}

/** Returns an empty list if the cluster does not support mirrors. */
export function listAnyMirrors(cluster: Cluster, settings: CallSettings = {}): Promise<MirrorSummary[]> {
  return callMirrors(cluster, 'list', null, settings).catch((error: unknown) => {
    if (error instanceof SluiceError && error.code === 'UNSUPPORTED_VERSION') return [];
    throw error;
  });
}

export function planMirror(cluster: Cluster, mirror: NewMirror, settings: CallSettings): Promise<MirrorPlan> {
  return callMirrors(cluster, 'plan', mirror, settings);
}

export async function createMirror(cluster: Cluster, mirror: NewMirror, settings: CallSettings): Promise<MirrorPlan> {
  return callMirrors(cluster, 'create', { ...mirror, id: newUuid(cluster.dependencies.random) }, settings);
}

/** Returns notes about names that may be mistyped. */
export async function alterMirror(
  cluster: Cluster,
  name: string,
  change: Omit<MirrorCalls['alter'][0], 'name'>,
  settings: CallSettings,
): Promise<readonly string[]> {
  return (await callMirrors(cluster, 'alter', { ...change, name }, settings)).notes;
}

export function addsToMirror({ addTopics, addGroups, setConfigs, resetConfigs }: MirrorChange): boolean {
  return [addTopics, addGroups, Object.keys(setConfigs ?? {}), resetConfigs].some((each) => each?.length);
}

export async function verifyMirror(
  cluster: Cluster,
  name: string,
  { signal, ...options }: MirrorVerifyOptions & CallSettings,
): Promise<MirrorVerification> {
  const total = { partitions: 0, comparedBatches: 0, differences: [] as MirrorProblem[] };
  let notes: MirrorVerification['notes'];
  let leftBehind: MirrorVerification['leftBehind'];
  let cursor: string | null = null;
  do {
    const part: MirrorCalls['verify'][1] = await callMirrors(
      cluster,
      'verify',
      { ...options, name, cursor },
      { signal },
    );
    total.partitions += part.partitions;
    total.comparedBatches += part.comparedBatches;
    total.differences = total.differences.concat(part.differences);
    ({ notes, leftBehind, cursor } = part);
  } while (cursor !== null);
  return { ...total, ...(notes && { notes }), ...(leftBehind && { leftBehind }) };
}

/**
 * Runs a promotion or failover, which continues on the brokers even if the caller stops waiting. If the coordinator
 * rejects it, a dry run returns the reason and a real run throws.
 */
export async function runMirrorCutover(
  cluster: Cluster,
  kind: MirrorSwitch['kind'],
  name: string,
  { signal, ...options }: MirrorPromotionOptions & CallSettings,
): Promise<MirrorSwitch> {
  const { clock, random } = cluster.dependencies;
  const timeoutMs = options.timeoutMs ?? DEFAULT_CUTOVER_TIMEOUT_MS;
  const request = { ...options, timeoutMs, name, id: newUuid(random) };
  // Outwait the coordinator: it rejects an overdue promotion with a reason that is more useful than a timeout.
  const deadlineMs = clock.monotonicMs() + timeoutMs + cluster.options.operationTimeoutMs;
  for (;;) {
    const result = await callMirrors(cluster, kind, request, { signal });
    if (options.dryRun || result.step === 'done') return result;
    if (result.step === 'refused') throw brokerError(ErrorCode.POLICY_VIOLATION, `mirror ${name}`, result.refusal);
    if (clock.monotonicMs() >= deadlineMs) {
      throw new SluiceError(
        'REQUEST_TIMED_OUT',
        `the ${kind === 'promote' ? 'promotion' : 'failover'} of mirror ${name} is still ${result.step}`,
        {
          remedy: `It continues on the brokers. Run "sluice mirrors describe ${name}" and "sluice doctor".`,
        },
      );
    }
    await sleep(clock, CUTOVER_POLL_MS, { signals: [signal, cluster.closing] });
  }
}
