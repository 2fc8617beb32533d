/** Apache Kafka and Sluice get the same stores, JAAS file and listeners. The same clients must get in, under the same names. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect, type TLSSocket } from 'node:tls';
import { createDelegationToken } from '../../src/common/protocol/apis/create-delegation-token.ts';
import { saslAuthenticate } from '../../src/common/protocol/apis/sasl-authenticate.ts';
import { saslHandshake } from '../../src/common/protocol/apis/sasl-handshake.ts';
import { ErrorCode } from '../../src/common/protocol/error-codes.ts';
import { decodeResponseFrame, encodeRequestFrame } from '../../src/common/protocol/frames.ts';
import type { Api } from '../../src/common/protocol/schema.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startApacheKafka } from '../harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import type { Body } from '../harness/protocol/test-connection.ts';
import { startTestBroker } from '../harness/sluice/test-broker.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const home = makeTemporaryDirectory('sluice-logins');
after(() => rmSync(home, { recursive: true, force: true }));
const path = (file: string): string => join(home, file);
const read = (file: string): string => readFileSync(path(file), 'utf8');
const run = (line: string, ...more: string[]): void => {
  const [command, ...words] = line.split(' ');
  execFileSync(command!, [...words, ...more], { cwd: home, stdio: 'pipe' });
};

const PASSWORD = 'store-secret';
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const PROVIDER = 'org.apache.kafka.common.config.provider';
const REJECTED = '(refused)';

/** The issuer and subject of each client's certificate. */
const CLIENTS: Readonly<Record<string, readonly [string, string]>> = {
  alice: ['clients', '/C=DE/O=Example/OU=Services/CN=Alice'],
  mail: ['clients', '/CN=bob/emailAddress=bob@example.com'],
  several: ['clients', '/DC=com/DC=example/CN=carol+UID=7+OU=x'],
  escapes: ['clients', '/street=Große Straße #1/serialNumber=42/title=Dr/CN= Doe, J=a;"n"<e> '],
  nameless: ['clients', '/'],
  member: ['issuing', '/CN=member'],
  intruder: ['servers', '/CN=admin'],
};

function certify(name: string, issuer: string, extension: string, subject = `/CN=${name}`): void {
  const signer = issuer === name ? `-signkey ${name}.key` : `-CA ${issuer}.crt -CAkey ${issuer}.key -CAcreateserial`;
  writeFileSync(path('extension'), extension);
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
  run(`openssl req -new ${key} -utf8 -multivalue-rdn -out csr -subj`, subject);
  run(`openssl x509 -req -in csr ${signer} -days 2 -extfile extension -out ${name}.crt`);
}

function writeFiles(): void {
  const authority = 'basicConstraints=critical,CA:TRUE';
  for (const root of ['servers', 'clients']) certify(root, root, authority);
  certify('issuing', 'clients', authority);
  certify('broker', 'servers', 'subjectAltName=IP:127.0.0.1');
  for (const [name, [issuer, subject]] of Object.entries(CLIENTS)) {
    certify(name, issuer, 'subjectAltName=critical,DNS:client.test', subject);
  }
  const store = `openssl pkcs12 -export -inkey broker.key -in broker.crt -certfile servers.crt -passout pass:${PASSWORD}`;
  run(`${store} -out broker.p12 -macalg sha224`);
  run(`${store} -out old.p12 -legacy`);
  const keytool = `keytool -J-XX:TieredStopAtLevel=1 -noprompt -storepass ${PASSWORD}`;
  run(`${keytool} -genseckey -alias secret -keyalg AES -keysize 128 -keystore broker.p12`);
  run(`${keytool} -importcert -file clients.crt -keystore clients.jks -storetype JKS`);
  mkdirSync(path('secrets'));
  writeFileSync(path('secrets/store'), PASSWORD);
  writeFileSync(path('users.properties'), 'ann=of-option\n');
  writeFileSync(
    path('jaas.conf'),
    `/* The first module wins. */
     KafkaServer { ${PLAIN} user_ann="of-general"; ${PLAIN} user_ann="of-second" // a comment
       user_ben="\${ben.password}"; };
     own_section.KafkaServer { ${PLAIN} user_ann="of-section"; };
     own_option.KafkaServer { ${PLAIN} user_ann="of-section"; };`,
  );
}

const trusting = (file: string) => ({ 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': path(file) });
const mapping = (rules: string) => ({ 'ssl.principal.mapping.rules': rules });
const TLS_LISTENERS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  required: {},
  requested: { 'ssl.client.auth': 'requested' },
  none: { 'ssl.client.auth': 'none' },
  jks: {
    'ssl.keystore.location': path('old.p12'),
    'ssl.truststore.type': 'JKS',
    'ssl.truststore.location': path('clients.jks'),
  },
  intermediate: trusting('issuing.crt'),
  single: trusting('alice.crt'),
  short: mapping(
    String.raw`RULE:(?i)^cn=(?<user>\p{Alpha}++),ou=(\w+).*$/$2\/${'$'}{user}/L,RULE:^.*CN=([^,+]*).*$/$1/U`,
  ),
  twice: mapping('RULE:(1.2.840.*|)/<$1>/,DEFAULT'),
};
const SASL_LISTENERS: typeof TLS_LISTENERS = {
  general: {},
  own_section: {},
  own_option: {
    'plain.sasl.jaas.config': `${PLAIN} /* user_ben="of-ben" */ user_ann="\${file:${path('users.properties')}:ann}";`,
  },
  with_certificate: { 'ssl.client.auth': 'required' },
};
const LISTENERS = { ...TLS_LISTENERS, ...SASL_LISTENERS };
const NAMES = Object.keys(LISTENERS);

function settings(ports: readonly number[], others: readonly string[]): Record<string, string> {
  const listeners = [...others, ...NAMES.map((name, index) => `${name.toUpperCase()}://127.0.0.1:${ports[index]}`)];
  const protocols = NAMES.map((name) => `${name.toUpperCase()}:${name in SASL_LISTENERS ? 'SASL_SSL' : 'SSL'}`);
  const own = Object.entries(LISTENERS).flatMap(([listener, values]) =>
    Object.entries(values).map(([name, value]) => [`listener.name.${listener}.${name}`, value]),
  );
  return {
    listeners: listeners.join(','),
    'advertised.listeners': listeners.join(','),
    'listener.security.protocol.map': ['PLAINTEXT:PLAINTEXT', 'CONTROLLER:PLAINTEXT', ...protocols].join(','),
    'config.providers': 'file,dir',
    'config.providers.file.class': `${PROVIDER}.FileConfigProvider`,
    'config.providers.dir.class': `${PROVIDER}.DirectoryConfigProvider`,
    'config.providers.dir.param.allowed.paths': home,
    'ssl.keystore.type': 'PKCS12',
    'ssl.keystore.location': path('broker.p12'),
    'ssl.keystore.password': `\${dir:${path('secrets')}:store}`,
    ...trusting('clients.crt'),
    'ssl.client.auth': 'required',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.jaas.config': `${PLAIN} user_ann="of-no-mechanism";`,
    'num.network.threads': '1',
    'delegation.token.secret.key': 'key',
    ...Object.fromEntries(own),
  };
}

/** Rejects if the connection closes. */
function send(socket: TLSSocket, api: Api, version: number, body: Body): Promise<Body> {
  return new Promise((resolve, reject) => {
    let received = Buffer.alloc(0);
    socket.removeAllListeners('data').on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      if (received.length < 4 || received.length < 4 + received.readInt32BE(0)) return;
      resolve(decodeResponseFrame(api, version, received.subarray(4)).body as Body);
    });
    socket.once('close', () => reject(new Error(REJECTED)));
    if (socket.destroyed) reject(new Error(REJECTED));
    else socket.write(Buffer.concat(encodeRequestFrame(api, version, { correlationId: 1, clientId: 'test' }, body)));
  });
}

/** The owner of a new delegation token is the only place where a broker tells clients their name. */
async function nameAt(port: number, certificate?: string, login?: string): Promise<string> {
  const chain = certificate === 'member' ? read('issuing.crt') : '';
  const own = certificate && { key: read(`${certificate}.key`), cert: read(`${certificate}.crt`) + chain };
  const socket = connect({ host: '127.0.0.1', port, ca: read('servers.crt'), ...own }).on('error', () =>
    socket.destroy(),
  );
  try {
    if (login !== undefined) {
      await send(socket, saslHandshake, 1, { mechanism: 'PLAIN' });
      const authBytes = Buffer.from(`\0${login.replace(':', '\0')}`);
      if ((await send(socket, saslAuthenticate, 1, { authBytes }))['errorCode'] !== ErrorCode.NONE) return REJECTED;
    }
    const { errorCode, principalName } = await send(socket, createDelegationToken, 2, {
      renewers: [],
      maxLifetimeMs: -1,
    });
    if (errorCode === ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED) return 'ANONYMOUS';
    return errorCode === ErrorCode.NONE ? String(principalName) : `(error ${errorCode})`;
  } catch (error) {
    if ((error as Error).message !== REJECTED) throw error;
    return REJECTED;
  } finally {
    socket.destroy();
  }
}

async function namesAt(ports: readonly number[]): Promise<Record<string, string>> {
  const logins = ['general', 'second', 'section', 'option', 'no-mechanism'].map((where) => `ann:of-${where}`);
  const names: Record<string, string> = {};
  for (const [index, listener] of NAMES.entries()) {
    const attempts: [string | undefined, string?][] =
      listener in SASL_LISTENERS
        ? [...[...logins, 'ben:of-ben'].map((login): [undefined, string] => [undefined, login]), ['alice', logins[0]!]]
        : [[undefined], ...Object.keys(CLIENTS).map((name): [string] => [name])];
    const found = await Promise.all(attempts.map((attempt) => nameAt(ports[index]!, ...attempt)));
    for (const [at, attempt] of attempts.entries())
      names[[listener, ...attempt].filter(Boolean).join(' ')] = found[at]!;
  }
  return names;
}

test('Kafka and Sluice authenticate the same clients, with the same principal names', async (context) => {
  const classPath = requireToolchain(context, await kafkaClassPath());
  if (classPath === undefined) return;
  writeFiles();
  const javaOptions = [`-Djava.security.auth.login.config=${path('jaas.conf')}`, '-Dben.password=of-ben'];
  const [port, controllerPort, sluicePort, ...ports] = (await unusedPorts(3 + 2 * NAMES.length)) as [
    number,
    number,
    ...number[],
  ];
  const [kafkaPorts, sluicePorts] = [ports.slice(0, NAMES.length), ports.slice(NAMES.length)];
  await using _sluice = await startTestBroker({
    config: settings(sluicePorts, [`PLAINTEXT://127.0.0.1:${sluicePort}`]),
    environment: { KAFKA_OPTS: javaOptions.join(' ') },
  });
  const ofKafka = settings(kafkaPorts, [`PLAINTEXT://127.0.0.1:${port}`, `CONTROLLER://127.0.0.1:${controllerPort}`]);
  const escaped = Object.entries(ofKafka).map(([name, value]) => [name, value.replaceAll('\\', '\\\\')]);
  const kafka = await startApacheKafka({
    classPath,
    port,
    controllerPort,
    javaOptions,
    settings: Object.fromEntries(escaped),
  });
  context.after(() => kafka.remove());
  const names = await namesAt(sluicePorts);
  assert.deepEqual(names, await namesAt(kafkaPorts));
  const examples = {
    'required mail': '1.2.840.113549.1.9.1=#160f626f62406578616d706c652e636f6d,CN=bob',
    'required intruder': REJECTED,
    requested: 'ANONYMOUS',
    'short alice': 'services/alice',
    'general ben:of-ben': 'ben',
    'own_section ann:of-section': 'ann',
    'own_option ann:of-option': 'ann',
  };
  for (const [attempt, name] of Object.entries(examples)) assert.equal(names[attempt], name, attempt);
});
