/** Protobuf schemas and payloads: protoc and Python's descriptor pool say what is right. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { seededRandom } from '../../../src/common/base/random.ts';
import { freshSeed } from '../../../src/common/base/random-tests.test-support.ts';
import { parseExactJson, stringifyExactJson } from '../../../src/common/schemas/exact-json.ts';
import type { SchemaSource } from '../../../src/common/schemas/format.ts';
import { allMessages, type ProtoFile } from '../../../src/common/schemas/protobuf/model.ts';
import { typeText } from '../../../src/common/schemas/protobuf/printer.ts';
import { protobufFormat } from '../../../src/common/schemas/protobuf/protobuf-format.ts';
import {
  INVALID_SCHEMAS,
  proto3,
  randomSchema,
  VALID_SCHEMAS,
} from '../../../src/common/schemas/protobuf/samples.test-support.ts';
import { randomValue } from '../../../src/common/schemas/protobuf/values.test-support.ts';
import { WELL_KNOWN_PATHS } from '../../../src/common/schemas/protobuf/well-known.ts';
import { cacheDirectory, clientsDirectory } from '../../harness/system/paths.ts';
import { runSuccessfully } from '../../harness/system/program.ts';
import { type Available, absent, buildOnce, findCommand, requireToolchain } from '../../harness/system/toolchain.ts';

const PACKAGES = ['grpcio-tools==1.86.1', 'googleapis-common-protos==1.76.1'];
const RANDOM_SCHEMAS = 150;

interface Answer {
  /** protoc's descriptors in base64. The schema itself is called `default`. */
  readonly files: Record<string, string>;
  readonly ofText: unknown;
  readonly ofCanonical: unknown;
  readonly ofSerialized: unknown;
  readonly acceptsNormalized: boolean;
  readonly records: readonly { payload: string; json: string; payloadOfJson: string }[];
}

/** The directory of the packages, which are installed on first use. */
async function installProtoc(): Promise<Available<string>> {
  if (findCommand('python3') === undefined) return absent('no python3');
  const directory = join(cacheDirectory(), PACKAGES.join('-').replaceAll('==', '-'));
  try {
    await buildOnce(directory, (target) =>
      runSuccessfully('python3', ['-m', 'pip', 'install', '-q', '--target', target, ...PACKAGES]),
    );
  } catch (error) {
    return absent(`protoc cannot be installed: ${(error as Error).message}`);
  }
  return { value: directory };
}

const packages = await installProtoc();

function withProtoc(title: string, run: () => Promise<void>): void {
  test(title, async (context) => {
    if (requireToolchain(context, packages) !== undefined) await run();
  });
}

/** An answer is null if protoc refuses the text. */
async function ask(cases: readonly object[]): Promise<(Answer | null)[]> {
  const environment = { PYTHONPATH: packages.value! };
  const program = join(clientsDirectory, 'python', 'protobuf_oracle.py');
  const { stdout } = await runSuccessfully('python3', [program], { input: JSON.stringify(cases), environment });
  return JSON.parse(stdout.toString());
}

/** Compares descriptors in both directions, and the payloads and JSON of the values. */
async function assertAgreement(cases: readonly (SchemaSource & { values?: readonly unknown[] })[]): Promise<void> {
  const schemas = cases.map((source) => protobufFormat.parse(source));
  const answers = await ask(
    cases.map(({ text, references, values = [] }, index) => {
      const schema = schemas[index]!;
      const records = values.map((value) => {
        const payload = schema.codec().encode(value);
        return { payload: payload.toString('base64'), json: stringifyExactJson(schema.codec().decodeJson(payload)) };
      });
      const texts = { canonical: schema.canonicalText(), normalized: schema.normalizedText() };
      return { text, references, records, message: schema.name, serialized: schema.serializedText(), ...texts };
    }),
  );
  for (const [index, { text, values = [] }] of cases.entries()) {
    const schema = schemas[index]!;
    const answer: Answer | null = answers[index]!;
    assert.ok(answer?.acceptsNormalized, `protoc refuses this or its normalized text:\n${text}`);
    assert.deepEqual(answer.ofCanonical, answer.ofText);
    assert.deepEqual(answer.ofSerialized, answer.ofText);
    const references = Object.entries(answer.files).map(([name, descriptor]) => ({ name, text: descriptor }));
    assert.equal(
      protobufFormat.parse({ text: answer.files['default']!, references }).canonicalText(),
      schema.canonicalText(),
    );
    for (const [number, value] of values.entries()) {
      const codec = schema.codec();
      const { payload, payloadOfJson, json }: Answer['records'][number] = answer.records[number]!;
      const fromJson = codec.encodeJson(parseExactJson(json));
      for (const bytes of [Buffer.from(payload, 'base64'), Buffer.from(payloadOfJson, 'base64'), fromJson]) {
        assert.deepEqual(codec.decode(bytes), value);
      }
    }
  }
}

withProtoc('conversions between .proto source and descriptors match protoc, including options', async () => {
  // protoc does not come with Confluent's files.
  await assertAgreement(Object.values(VALID_SCHEMAS).filter(({ text }) => !text.includes('confluent/')));
});

withProtoc('protoc rejects the schemas that Sluice rejects', async () => {
  const answers = await ask(INVALID_SCHEMAS.map(([text]) => ({ text })));
  assert.deepEqual(
    INVALID_SCHEMAS.filter((_, index) => answers[index] !== null),
    [],
  );
});

withProtoc(`random schemas, payloads and JSON agree with Python (SLUICE_SEED=${freshSeed})`, async () => {
  const random = seededRandom(freshSeed);
  const cases = Array.from({ length: RANDOM_SCHEMAS }, (_, index) => {
    const text = randomSchema(freshSeed + index);
    const [type] = protobufFormat.parse({ text }).file.messages;
    return { text, values: Array.from({ length: 3 }, () => randomValue(type!, random)) };
  });
  await assertAgreement(cases);
});

withProtoc('the JSON of well-known types agrees with Python', async () => {
  const imports = ['any', 'duration', 'field_mask', 'struct', 'timestamp', 'wrappers'];
  const text =
    proto3(`package google.protobuf; ${imports.map((name) => `import "google/protobuf/${name}.proto";`).join('')}
    message M { Timestamp at = 1; Duration took = 2; FieldMask mask = 3; Struct extra = 4; Int64Value count = 5; Any any = 6; }`);
  const value = {
    at: { seconds: -1n, nanos: 120_000 },
    took: { seconds: -3n, nanos: -1 },
    mask: { paths: ['a.order_id', 'b'] },
    extra: { list: [1.5, null, 'x', { on: true }] },
    count: -(2n ** 63n),
    any: { typeUrl: 'type.googleapis.com/google.protobuf.Duration', value: Buffer.of(8, 1) },
  };
  await assertAgreement([{ text, values: [value] }]);
});

withProtoc("the built-in .proto files have the same fields and values as Google's", async () => {
  const paths = WELL_KNOWN_PATHS.filter((path) => path.startsWith('google/') && !path.endsWith('/descriptor.proto'));
  const text = proto3(paths.map((path) => `import "${path}";`).join(''));
  const [answer] = await ask([{ text }]);
  const membersOf = (file: ProtoFile): string[] => [
    ...allMessages(file).flatMap(({ fields }) =>
      fields.map(
        (field) => `${field.label} ${typeText(field)} ${field.fullName} = ${field.number} ${field.oneof?.name}`,
      ),
    ),
    ...[file, ...allMessages(file)].flatMap(({ enums }) =>
      enums.flatMap(({ values }) => values.map((v) => `${v.fullName} = ${v.number}`)),
    ),
  ];
  for (const { path, file } of protobufFormat.parse({ text }).file.imports) {
    const original = protobufFormat.parse({ text: answer!.files[path]! }).file;
    assert.deepEqual(membersOf(file!).sort(), membersOf(original).sort());
  }
});
