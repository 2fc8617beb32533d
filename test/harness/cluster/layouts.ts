/**
 * Defines the possible cluster layouts, and picks one from a seed. Most bugs need only two conditions to coincide, so a
 * few consecutive seeds cover every pair of values (pairwise testing).
 */
import { type Random, seededRandom } from '../../../src/common/base/random.ts';

export const DIMENSIONS = {
  nodes: [
    'single',
    /** One node is the controller, and the other brokers observe it. */
    'one-voter',
    /** Three nodes are brokers and controllers. */
    'combined',
    /** Three controllers, and brokers on other machines. */
    'dedicated',
    /** Like `combined`, with `--brokers auto` on each machine. */
    'all-cores',
    'zookeeper',
    /** The metadata moves from ZooKeeper to three combined nodes while the cluster serves clients. */
    'migrating',
  ],
  origin: [
    'founded',
    /** Expanded from a single node with data, which has the lowest or the highest ID. */
    'grown-lowest',
    'grown-highest',
    /** The voters have moved from the configuration to the metadata log (`kraft.version` 1). */
    'dynamic-voters',
    /** Upgraded from the previous release, one node at a time. */
    'previous-release',
    /** Migrated from Apache Kafka with static or dynamic voters, or at an older `metadata.version`. */
    'kafka-static',
    'kafka-dynamic',
    'kafka-older',
  ],
  /** With `separate-metadata`, `metadata.log.dir` is not one of the `log.dirs`. */
  directories: ['one', 'several', 'separate-metadata'],
  /** `secured` has SASL and ACLs on the listeners of brokers and controllers, and TLS if the sockets are real. */
  security: ['open', 'secured'],
  /** Timeouts and other settings that each node reads from its own file. Only the simulation varies them. */
  configs: [
    'same-configs',
    'different-configs',
    /** Each setting is present only on the nodes whose role reads it in Kafka. The other nodes use the default. */
    'configs-by-role',
  ],
} as const;

export type Dimension = keyof typeof DIMENSIONS;
export type Layout = { readonly [Name in Dimension]: (typeof DIMENSIONS)[Name][number] };
/**
 * The values that a test supports. An omitted dimension allows all values, except that `configs` defaults to
 * `same-configs`.
 */
export type LayoutChoices = { readonly [Name in Dimension]?: readonly Layout[Name][] };

export const PLAIN_LAYOUT: Layout = {
  nodes: 'combined',
  origin: 'founded',
  directories: 'one',
  security: 'open',
  configs: 'same-configs',
};

const NAMES = Object.keys(DIMENSIONS) as Dimension[];
const GROWN: readonly Layout['nodes'][] = ['one-voter', 'combined', 'all-cores', 'zookeeper', 'migrating'];
const NODES_BY_ORIGIN: Readonly<Record<Layout['origin'], readonly Layout['nodes'][]>> = {
  founded: DIMENSIONS.nodes,
  'grown-lowest': GROWN,
  'grown-highest': GROWN,
  'dynamic-voters': ['combined', 'dedicated', 'all-cores'],
  'previous-release': DIMENSIONS.nodes,
  'kafka-static': ['combined', 'dedicated', 'all-cores'],
  'kafka-dynamic': ['combined', 'dedicated', 'all-cores'],
  'kafka-older': ['combined', 'dedicated', 'all-cores'],
};
/** The maximum number of attempts to generate a round that is short enough. */
const MAX_DRAWS = 20;

/** Whether such a cluster can exist. */
export function isPossible({ nodes, origin, directories }: Layout): boolean {
  if (!NODES_BY_ORIGIN[origin].includes(nodes)) return false;
  if (nodes === 'zookeeper' && directories === 'separate-metadata') return false;
  // A cluster of Apache Kafka that the harness formats in this way does not start.
  if (origin === 'kafka-dynamic' && directories === 'separate-metadata') return false;
  // Several log directories need metadata.version 3.7-IV2.
  return origin !== 'kafka-older' || directories !== 'several';
}

export function possibleLayouts(choices: LayoutChoices = {}): Layout[] {
  let layouts = [PLAIN_LAYOUT];
  for (const name of NAMES) {
    const values: readonly string[] = choices[name] ?? (name === 'configs' ? [PLAIN_LAYOUT.configs] : DIMENSIONS[name]);
    layouts = layouts.flatMap((layout) => values.map((value) => ({ ...layout, [name]: value })));
  }
  return layouts.filter(isPossible);
}

/**
 * Picks the layout for a seed. Starting at 1, seeds form rounds of `roundLength`, and each round covers every possible
 * pair.
 */
export function drawLayout(seed: number, choices: LayoutChoices = {}): Layout {
  const layouts = possibleLayouts(choices);
  if (layouts.length === 0) throw new Error(`no cluster can have the layout ${JSON.stringify(choices)}`);
  const { length } = coverPairs(layouts, seededRandom(0));
  const number = Math.floor((seed - 1) / length);
  const random = seededRandom(number + 1);
  let round = coverPairs(layouts, random);
  for (let draws = 1; round.length > length; draws++)
    round = coverPairs(layouts, draws < MAX_DRAWS ? random : seededRandom(0));
  while (round.length < length) round.push(layouts[random.below(layouts.length)]!);
  return round[seed - 1 - number * length]!;
}

export function roundLength(choices: LayoutChoices = {}): number {
  return coverPairs(possibleLayouts(choices), seededRandom(0)).length;
}

/** Greedily picks a layout that covers the most new pairs, until all pairs are covered. */
function coverPairs(layouts: readonly Layout[], random: Random): Layout[] {
  const chosen: Layout[] = [];
  const names = NAMES.filter((name) => name !== 'configs' || layouts.some(({ configs }) => configs !== 'same-configs'));
  let candidates = layouts.map((layout) => ({ layout, pairs: pairsOf(layout, names) }));
  while (candidates.length > 0) {
    const most = Math.max(...candidates.map(({ pairs }) => pairs.length));
    const best = candidates.filter(({ pairs }) => pairs.length === most);
    const next = best[random.below(best.length)]!;
    chosen.push(next.layout);
    candidates = candidates
      .map(({ layout, pairs }) => ({ layout, pairs: pairs.filter((pair) => !next.pairs.includes(pair)) }))
      .filter(({ pairs }) => pairs.length > 0);
  }
  return chosen;
}

function pairsOf(layout: Layout, names: readonly Dimension[]): string[] {
  return names.flatMap((name, index) => names.slice(index + 1).map((other) => `${layout[name]} ${layout[other]}`));
}

/** In the form that `narrowChoices` reads. */
export function formatLayout(layout: Layout): string {
  return NAMES.map((name) => layout[name]).join(',');
}

/** Restricts the choices to a list such as `combined,dedicated,secured`. Dimensions that the list omits are unchanged. */
export function narrowChoices(text: string | undefined, choices: LayoutChoices = {}): LayoutChoices {
  const words = text === undefined || text === '' ? [] : text.split(',');
  const all: readonly string[] = NAMES.flatMap((name) => DIMENSIONS[name]);
  const unknown = words.find((word) => !all.includes(word));
  if (unknown !== undefined) throw new Error(`layout ${unknown}: must be one of ${all.join(', ')}`);
  const narrowed = NAMES.flatMap((name) => {
    const named = DIMENSIONS[name].filter((value) => words.includes(value));
    return named.length === 0 ? [] : [[name, named]];
  });
  return { ...choices, ...Object.fromEntries(narrowed) };
}
