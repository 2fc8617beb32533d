/** Renders the JSON output of commands as TypeScript types. An object that occurs more than once gets a named type. */
import { Alternatives, JSON_OUTPUT, type Shape } from '../json-output.ts';

type Fields = Readonly<Record<string, Shape>>;

const MAX_TYPE_LENGTH = 100;

const SCALARS: Readonly<Record<string, string>> = {
  scalar: 'string | number | null',
  'string?': 'string | null',
  'number?': 'number | null',
  json: 'unknown',
  text: 'string | null | { base64: string }',
};

export const NAMED_TYPES: Readonly<Record<string, Fields>> = {
  Acl: objectAt('acls list'),
  BrokerLoad: objectAt('cluster balancer', 'brokers', 'now'),
  BackupResult: objectAt('backup create'),
  StoredTopics: objectAt('tier list'),
  ConfigValue: objectAt('topics describe', 'configs'),
  DecodedPart: objectAt('consume --decode', 'decoded?', 'key?'),
  Deletion: objectAt('topics delete'),
  Header: objectAt('consume', 'headers'),
  Latency: objectAt('perf latency', 'latencyMs'),
  RecordLocation: objectAt('doctor', 'findings', 'records?'),
  ChangedJobs: objectAt('queues retry'),
  DeadLetter: objectAt('queues dead-letters'),
  RedriveResult: objectAt('queues redrive'),
  ChangedMirror: objectAt('mirrors pause'),
  MirrorLeftover: objectAt('mirrors verify', 'leftBehind?'),
  MirrorProblem: objectAt('mirrors verify', 'differences'),
  MirrorRange: objectAt('mirrors describe', 'gaps'),
  MirrorSwitch: objectAt('mirrors promote'),
  MovePlan: objectAt('cluster rebalance'),
  PartitionLag: objectAt('groups describe'),
  Profile: objectAt('profile list'),
  Job: objectAt('queues job'),
  QueuePause: objectAt('queues pause'),
  RateLimit: objectAt('queues limit', 'rateLimit?'),
  ScheduleChange: objectAt('queues schedule'),
  QuorumReplica: objectAt('cluster describe', 'quorum', 'voters?'),
  Quota: objectAt('quotas list'),
  SchemaVersion: objectAt('schemas list'),
  TieredPartition: objectAt('tier status', 'partitions'),
  TokenExpiry: objectAt('tokens renew'),
};

const namesByFields = new Map(Object.entries(NAMED_TYPES).map(([name, fields]) => [JSON.stringify(fields), name]));

/** Returns the object at this field path in a command's output, descending into array elements. */
function objectAt(command: string, ...path: readonly string[]): Fields {
  const elementOf = (shape: Shape): Fields => (Array.isArray(shape) ? shape[0] : shape) as Fields;
  return path.reduce((fields, name) => elementOf(fields[name]!), elementOf(JSON_OUTPUT[command]!.shape));
}

/** Tracks the objects that it has rendered, and throws on a duplicate. */
export class TypeWriter {
  readonly #written = new Set<string>();

  declaration(name: string): string {
    return `type ${name} = ${this.#object(NAMED_TYPES[name]!, '')};`;
  }

  type(shape: Shape, indent = ''): string {
    if (typeof shape === 'string') return SCALARS[shape] ?? shape;
    if (Array.isArray(shape)) {
      const [element] = shape as readonly [Shape];
      const text = this.type(element, indent);
      return typeof element === 'string' && text.includes(' | ') ? `(${text})[]` : `${text}[]`;
    }
    if (shape instanceof Alternatives) return this.#alternatives(shape, indent);
    return namesByFields.get(JSON.stringify(shape)) ?? this.#object(shape as Fields, indent);
  }

  /** Alternatives with the same fields share an object. */
  #alternatives({ byType }: Alternatives, indent: string): string {
    const types = new Map<string, string[]>();
    for (const [type, fields] of Object.entries(byType)) {
      const key = JSON.stringify(fields);
      types.set(key, [...(types.get(key) ?? []), type]);
    }
    const objects = [...types.values()].map((same) => {
      const type = same.map((each) => `'${each}'`).join(' | ') as Shape;
      return `${indent}| ${this.#object({ type, ...byType[same[0]!] }, `${indent}  `)}`;
    });
    return objects.join('\n');
  }

  /** An object that does not fit on a line has one field per line. */
  #object(fields: Fields, indent: string): string {
    const key = JSON.stringify(fields);
    if (this.#written.has(key)) throw new Error(`${key} occurs twice; give it a name in NAMED_TYPES`);
    this.#written.add(key);
    const inner = `${indent}  `;
    const members = Object.entries(fields).map(([name, each]) => `${name}: ${this.type(each, inner)}`);
    const line = `{ ${members.join('; ')} }`;
    if (!line.includes('\n') && indent.length + line.length <= MAX_TYPE_LENGTH) return line;
    return `{\n${members.map((member) => `${inner}${member};\n`).join('')}${indent}}`;
  }
}
