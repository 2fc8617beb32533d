// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Kafka and Java have this syntax too.
/** Subjects, mapping rules, addresses and JAAS: Java and Kafka's classes say what is right. */
import assert from 'node:assert/strict';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { addressText, javaAddressText } from '../../src/common/base/ip-address.ts';
import { matchesHost } from '../../src/common/security/acl-hosts.ts';
import { type JaasEntry, parseJaas, parseJaasSections } from '../../src/common/security/sasl/jaas.ts';
import { der, objectId, sequence } from '../../src/common/security/tls/der.ts';
import { formatName } from '../../src/common/security/tls/distinguished-name.ts';
import { mapPrincipal, parseMappingRules } from '../../src/common/security/tls/principal-mapping.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { clientsDirectory } from '../harness/system/paths.ts';
import { runProgram } from '../harness/system/program.ts';
import { compileJava, requireToolchain } from '../harness/system/toolchain.ts';

const SEED = Number(process.env['SEED'] ?? 1);
const INVALID = '(invalid)';

/** The words of a question for Java, and Sluice's answer. */
type Case = readonly [question: readonly string[], answer: string];

const sample = <T>(values: fc.Arbitrary<T>, numRuns: number): Promise<T[]> =>
  fc.sample(values, { seed: SEED, numRuns });
const oneOf = (words: string): fc.Arbitrary<string> => fc.constantFrom(...words.split(' '));
const joined = (part: fc.Arbitrary<string>, maxLength: number, minLength = 0): fc.Arbitrary<string> =>
  fc.array(part, { minLength, maxLength }).map((parts) => parts.join(''));
const inOrder = (...parts: fc.Arbitrary<string>[]): fc.Arbitrary<string> =>
  fc.tuple(...parts).map((all) => all.join(''));

const attribute = (id: string, tag: number, value: Buffer): Buffer => sequence(objectId(id), der(tag, value));

function subjectCase(parts: readonly (readonly Buffer[])[]): Case {
  const name = Buffer.concat(parts.map((part) => der(0x31, ...part)));
  return [['subject', sequence(name).toString('hex')], formatName(name)];
}

async function subjects(): Promise<Case[]> {
  const id = fc.oneof(
    fc.integer({ min: 3, max: 46 }).map((number) => `2.5.4.${number}`),
    oneOf('2.5.4.3 2.5.4.9 0.9.2342.19200300.100.1.1 0.9.2342.19200300.100.1.25 1.2.840.113549.1.9.1'),
    oneOf('2.5.4.3 2.5.4.10 2.5.4.11 2.999.1 2.25.329800735698586629295641978511506172918'),
  );
  const ascii = fc.constantFrom(...'aZ0  ,=+<>#;"\\/@*\r\n\t\0\x7f');
  const value = fc.oneof(
    fc.tuple(fc.constant(0x0c), joined(fc.oneof(ascii, oneOf('ä 日 😀')), 6)),
    fc.tuple(fc.constantFrom(0x12, 0x13, 0x14, 0x16, 0x1a, 0x1b, 0x1c, 0x04), joined(ascii, 6)),
    fc.tuple(fc.constant(0x0c), fc.constant('long'.repeat(40))),
  );
  const one = fc.tuple(id, value).map(([type, [tag, text]]) => attribute(type, tag, Buffer.from(text)));
  const names = await sample(fc.array(fc.array(one, { minLength: 1, maxLength: 3 }), { maxLength: 4 }), 2000);
  return names.map(subjectCase);
}

/** Older versions of Java read these strings as UTF-8. */
const WIDE_SUBJECTS = [
  subjectCase([[attribute('2.5.4.3', 0x1e, Buffer.from('Jörg, 日', 'utf16le').swap16())]]),
  subjectCase([[attribute('2.5.4.3', 0x14, Buffer.from('Jörg', 'latin1'))]]),
];

function ruleCase(text: string, name: string): Case {
  const rules = parseMappingRules(text);
  return [['rules', text, name], typeof rules === 'string' ? INVALID : (mapPrincipal(rules, name) ?? '(no match)')];
}

const USUAL_RULES = String.raw`RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/
RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U,DEFAULT
RULE:(?i)^cn=(?<user>[^,]+)(?:,.*)?$/${'$'}{user}/L , ,DEFAULT
RULE:^CN=((?:\\,|[^,])+)(,OU=(\w+))?.*$/$3\/$1\$$4$10/
RULE:^(?:.*,)?CN=([\p{Alnum}&&[^\d]]++).*/$0:$1/
RULE:^1\.2\.840\.113549\.1\.9\.1=#\p{XDigit}+,\QCN=\E(\p{L}+)\z/$1/U
RULE:CN=(.*?)/$1/
RULE:.*/everybody/
RULE:^CN=(.*?)(?<!\\),.*$/$1/`.split('\n');
const USUAL_NAMES = String.raw`CN=Duke,OU=ServiceUsers,O=Org,L=Town,ST=State,C=US
CN=Doe\, Jane,OU=a
1.2.840.113549.1.9.1=#16036140620a,CN=Größe
CN=😀ΟΔΟΣ,O=İ`.split('\n');

async function generatedRules(): Promise<Case[]> {
  const member = oneOf(String.raw`a b A a-c Z-a , \d \W \s \p{Lower} \P{L} \p{Punct} [ab] [^a] && - ^ ] \] \x41 ä & .`);
  const characters = fc.oneof(
    oneOf(String.raw`a b A , = . . . \w \S \D \, \\ \Qa.\E \u00e4 \0141 \p{Lu} \h \n ] }`),
    inOrder(oneOf('[ [ [^'), joined(member, 4, 1), oneOf(']')),
  );
  const quantifier = fc.oneof(fc.constant(''), oneOf('* + ? * *? +? ?? *+ ++ ?+ {2} {0,1} {1,} {1,2}?'));
  const special = oneOf(String.raw`^ $ | | (?i) (?-i) (?s) (?m) \A \z \Z \1 \k<n> (?<=a) (?<!,|ab) .* (.*) (.*?)`);
  const opening = oneOf('( ( ( (?: (?<n> (?i: (?= (?! (?>');
  const pattern = (depth: number): fc.Arbitrary<string> => {
    const groups = depth === 0 ? [] : [inOrder(opening, pattern(depth - 1), oneOf(')'), quantifier)];
    return joined(fc.oneof(inOrder(characters, quantifier), special, ...groups), 3, 1);
  };
  const replacement = fc.oneof(oneOf('<$0> <$1> <$1|$2>'), joined(oneOf('x $0 $1 $2 $12 $01 ${n} \\$ \\\\ \\/ $'), 3));
  const ending = fc.constantFrom('', '.*', '(.*)', '(?s).*');
  const rule = inOrder(oneOf('RULE:'), pattern(2), ending, oneOf('/'), replacement, oneOf('/ / /L /U'));
  const names = fc.array(joined(fc.constantFrom(...'aaabbAB,=1 -]&äÄ\\\n\r'), 5), { minLength: 4, maxLength: 4 });
  const cases = (await sample(fc.tuple(rule, names), 2500)).flatMap(([text, all]) =>
    all.map((name) => ruleCase(text, name)),
  );
  // Sluice may refuse a rule that Kafka accepts, but never gives another name.
  const accepted = cases.filter(([, answer]) => answer !== INVALID);
  assert.ok(accepted.length > cases.length / 4);
  return accepted;
}

async function addresses(): Promise<Case[]> {
  const groups = fc.array(oneOf('0000 0000 0000 0001 ffff 0db8'), { minLength: 8, maxLength: 8 });
  const four = fc.array(fc.constantFrom(1, 2, 10, 255), { minLength: 4, maxLength: 4 }).map((all) => all.join('.'));
  const six = groups
    .map((all) => addressText(Buffer.from(all.join(''), 'hex')))
    .filter((text) => !text.startsWith('::ffff:'));
  const address = fc.oneof(four, six, inOrder(oneOf('::ffff: ::FFFF: 0:0:0:0:0:ffff:'), four));
  const subnet = fc.oneof(inOrder(four, oneOf('/0 /1 /8 /15 /31 /32')), inOrder(six, oneOf('/0 /1 /16 /31 /64 /128')));
  return [
    ...(await sample(address, 300)).map((text): Case => [['address', text], javaAddressText(text)]),
    ...(await sample(fc.tuple(subnet, address), 2000)).map(
      ([range, text]): Case => [['subnet', range, text], String(matchesHost(range, text))],
    ),
  ];
}

async function jaasTexts(): Promise<Case[]> {
  const gap = fc.constantFrom(' ', '\n', '\r\n\t', ' /* a="b"; */ ', ' // it\'s "x";\n', ' /**\n * } */');
  const quoted = joined(fc.constantFrom(...String.raw`a|ä| |;|=|//|/*|*/|}|'|\"|\\|\t|\n|\101|\7|\q`.split('|')), 5);
  const value = fc.oneof(inOrder(oneOf('"'), quoted, oneOf('"')), oneOf('true a-b_c.d'));
  const option = inOrder(
    gap,
    oneOf('username password user_a-b user_a.b "user_a@b"'),
    fc.oneof(oneOf('='), inOrder(gap, oneOf('='), gap)),
    value,
  );
  const entry = inOrder(
    gap,
    oneOf('a.B a.b.C$D'),
    gap,
    oneOf('required Optional'),
    joined(option, 3),
    fc.oneof(oneOf(';'), inOrder(gap, oneOf(';'), gap)),
  );
  const section = (name: string) =>
    inOrder(gap, oneOf(name), fc.oneof(oneOf('{'), inOrder(gap, oneOf('{'))), joined(entry, 2, 1), oneOf('};'), gap);
  const describe = ({ module, options }: JaasEntry): string =>
    `${module} {${[...options.keys()]
      .sort()
      .map((name) => `${name}=${options.get(name)}`)
      .join(', ')}}`;
  return [
    ...(await sample(entry, 500)).map((text): Case => {
      const parsed = parseJaas(text);
      return [['jaas', text], typeof parsed === 'string' ? INVALID : describe(parsed)];
    }),
    ...(await sample(inOrder(section('Client'), section('sasl_ssl.KafkaServer')), 200)).map((text): Case => {
      const parsed = parseJaasSections(text);
      const answer = typeof parsed === 'string' ? INVALID : parsed.get('sasl_ssl.KafkaServer')!.map(describe).join(';');
      return [['jaas file', text, 'sasl_ssl.KafkaServer'], answer];
    }),
  ];
}

test(`certificate subjects, principal mapping rules, addresses and JAAS configs are parsed as in Java (SEED=${SEED})`, async (context) => {
  const jars = requireToolchain(context, await kafkaClassPath());
  if (jars === undefined) return;
  const jar = requireToolchain(context, await compileJava('java-forms', join(clientsDirectory, 'java-forms'), jars));
  if (jar === undefined) return;
  const usual = USUAL_RULES.flatMap((text) => USUAL_NAMES.map((name) => ruleCase(text, name)));
  const generated = await Promise.all([subjects(), generatedRules(), addresses(), jaasTexts()]);
  const cases = [...WIDE_SUBJECTS, ...usual, ...generated.flat()];
  const input = cases
    .map(([words]) => `${words.map((word) => Buffer.from(word).toString('hex')).join(' ')}\n`)
    .join('');
  const flags = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', `${jar}${delimiter}${jars}`];
  const { exitCode, stdout, stderr } = await runProgram('java', [...flags, 'TextForms'], { input });
  assert.equal(exitCode, 0, stderr);
  const answers = stdout
    .toString()
    .split('\n')
    .map((line) => Buffer.from(line, 'hex').toString());
  const compared = cases.map(([question, sluice], index) => ({ question, sluice, java: answers[index] }));
  const readsWideStrings = !answers[0]!.includes('\ufffd');
  const differences = compared
    .slice(readsWideStrings ? 0 : WIDE_SUBJECTS.length)
    .filter(({ sluice, java }) => sluice !== java);
  assert.deepEqual(
    differences.slice(0, 12).map((each) => JSON.stringify(each)),
    [],
  );
  assert.deepEqual(
    WIDE_SUBJECTS.map(([, name]) => name),
    ['CN=Jörg\\, 日', 'CN=Jörg'],
  );
});
