/** Tests in other languages with `sluice test-cluster`: the examples for Go and JUnit, Java's clients and KafkaJS. */
import assert from 'node:assert/strict';
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { until } from '../../src/testing/until.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { blocksOf, findBlocks } from '../harness/manual/blocks.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { findCondaProgram } from '../harness/system/conda-program.ts';
import { examplePom, findJUnit } from '../harness/system/example-dependencies.ts';
import { clientsDirectory, codePath, projectRoot } from '../harness/system/paths.ts';
import { findPostgres, startPostgres } from '../harness/system/postgres.ts';
import { type ProgramOptions, runProgram, runSuccessfully } from '../harness/system/program.ts';
import { compileJava, findFranzGo, findNodeClient, requireToolchain } from '../harness/system/toolchain.ts';
import { checkRunsWithoutLibatomic } from './minimal-root.ts';
import { NODE_LICENSE_FLAGS } from './node-license.ts';
import { PRELOADS, REJECTED_FLAG, UNKNOWN_FLAG } from './node-preloads.ts';

const GUIDE = 'guides/pytest-and-junit.md';
const EXAMPLES = join(projectRoot, 'examples');
const BUILD_TIMEOUT_MS = 300_000;
/** The password needs escapes in a JAAS entry and in a properties file. */
const SECURED = ['--tls', '--user', 'alice=pä\\"ss'];
const CLUSTER = ['--brokers', '3', '--topic', 'orders'];
/** Users' copies of the extension need it. */
const JACKSON = `<dependency>
  <groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>2.21.7</version>
</dependency>`;
const IN_PARALLEL = ['enabled=true', 'mode.default=concurrent'].map(
  (each) => `-Djunit.jupiter.execution.parallel.${each}`,
);

async function testCluster(args: readonly string[]): Promise<string> {
  return String((await runSuccessfully(process.execPath, [MAIN, 'test-cluster', ...args])).stdout);
}

/** Copies an example, adds files to it, and returns the options with which it finds `sluice`. */
function project(context: TestContext, example: string, files: Readonly<Record<string, string>>): ProgramOptions {
  const folder = makeTemporaryDirectory('sluice-example');
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(join(EXAMPLES, example), folder, { recursive: true });
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: 0o755 });
  }
  writeFileSync(join(folder, 'sluice'), `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`, { mode: 0o755 });
  // Without cgo, Go uses what it has compiled for the franz-go client.
  const environment = { PATH: `${folder}${delimiter}${process.env['PATH']}`, CGO_ENABLED: '0' };
  return { workingDirectory: folder, environment, timeoutMs: BUILD_TIMEOUT_MS };
}

let installation: Promise<unknown> | undefined;

/** Follows the guide. The tests have built already, and others use that build. */
function installExtension(): Promise<unknown> {
  const [, flag] = /^npm run archive -- (\S+)/.exec(blocksOf(GUIDE, 'Java')[0]!)!;
  const script = codePath('scripts/release/build-archive.ts');
  installation ??= runSuccessfully(process.execPath, [script, flag!, ...NODE_LICENSE_FLAGS], {
    timeoutMs: BUILD_TIMEOUT_MS,
  });
  return installation;
}

/** `directory` has a project that Maven has tested. */
async function checkExtraction(context: TestContext, directory: string): Promise<void> {
  const report = readFileSync(join(directory, 'target/surefire-reports/TEST-OrdersTest.xml'), 'utf8');
  const property = (name: string) => new RegExp(`name="${name}" value="([^"]*)"`).exec(report)![1]!;
  const [cache, temporary] = [join(directory, 'my cache'), join(directory, 'tmp')];
  mkdirSync(temporary);
  const args = [`-Dsluice.cache.dir=${cache}`, '-cp', property('surefire.test.class.path'), 'HoldCluster'];
  const start = async (NODE_OPTIONS = '') => {
    const options = { environment: { PATH: '', TMPDIR: temporary, NODE_OPTIONS }, timeoutMs: BUILD_TIMEOUT_MS };
    const { stdout, stderr } = await runProgram(join(property('java.home'), 'bin', 'java'), args, options);
    return `${stdout}${stderr}`;
  };
  for (const output of await Promise.all([start(), start(), start()])) assert.match(output, /^127\.0\.0\.1:\d+\n/);
  await until(() => readdirSync(temporary).find((name) => name.startsWith('sluice')), { timeoutMs: BUILD_TIMEOUT_MS });
  const ofUser = join(cache, readdirSync(cache)[0]!);
  const [build, ...others] = readdirSync(ofUser).sort();
  assert.deepEqual(others, ['lock']);
  await context.test('the extracted files run on a system without libatomic', (inner) =>
    checkRunsWithoutLibatomic(inner, join(ofUser, build!)),
  );
  writeFileSync(join(ofUser, build!, 'dist/bundle/cli/main.js'), '');
  assert.match(await start(), /^127\.0\.0\.1:/, 'a damaged copy is replaced');
  assert.match(await start(PRELOADS), /^127\.0\.0\.1:/, 'preloads are removed');
  assert.match(await start(`${PRELOADS} ${UNKNOWN_FLAG}`), REJECTED_FLAG);
  chmodSync(ofUser, 0o777);
  assert.match(await start(), /must be a directory that you own, with mode 700/);
}

test('the example for Go passes, and a failed test shows its cause and the report', async (context) => {
  if (requireToolchain(context, await findFranzGo()) === undefined) return;
  const failures = `package orders
    import "testing"
    func TestWrongCall(t *testing.T) { EmptyCluster(t, "--topic", "orders").Call(t, "killBroker", Args{"id": 7}, nil) }
    func TestWrongOption(t *testing.T) { EmptyCluster(t, "--brokers", "many") }`;
  const options = project(context, 'go', { 'failures_test.go': failures });
  const { stdout, stderr } = await runProgram('go', ['test', '-v', '-vet=off'], options);
  const output = `${stdout}${stderr}`;
  assert.deepEqual(output.match(/(?<=--- FAIL: )\S+/g), ['TestWrongCall', 'TestWrongOption'], output);
  assert.equal(output.match(/--- PASS/g)?.length, 6, output);
  assert.match(output, /no broker 7.*The cluster:.*Topics:\s+orders.*did not start.*--brokers.*many/s);
});

test('the example for JUnit passes, and a failed test shows its cause and the report', async (context) => {
  if (requireToolchain(context, await findJUnit()) === undefined) return;
  const failures = `import sluice.junit.*;
    import org.junit.jupiter.api.*;
    import org.junit.jupiter.api.extension.RegisterExtension;
    class WrongCallTest {
      @RegisterExtension static SluiceCluster cluster = new SluiceCluster("--topic", "orders");
      @Nested class Inner { @Test void kill() throws Exception { cluster.call("killBroker", java.util.Map.of("id", 7)); } }
    }
    class SharedTest {
      @RegisterExtension static SluiceCluster cluster = new SluiceCluster("--topic", "orders");
      @RepeatedTest(4) void eachTestIsAlone() throws Exception {
        Assertions.assertEquals(OrdersTest.cluster.bootstrapServers(), cluster.bootstrapServers());
        cluster.call("createTopic", java.util.Map.of("topic", "scratch"));
      }
    }
    class LogTest {
      @RegisterExtension static SluiceCluster cluster = new SluiceCluster("--log-level", "info");
      @Test void start() {}
    }
    class WrongOptionTest {
      @RegisterExtension static SluiceCluster cluster = new SluiceCluster("--brokers", "many");
      @Test void start() {}
    }`;
  await installExtension();
  const source = (name: string) => readFileSync(join(clientsDirectory, 'junit', name), 'utf8');
  const options = project(context, 'java', {
    'pom.xml': readFileSync(join(EXAMPLES, 'java', 'pom.xml'), 'utf8').replace('<dependencies>', `$&${JACKSON}`),
    'src/test/java/Failures.java': failures,
    'src/test/java/SearchTest.java': source('SearchTest.java'),
    'src/test/java/HoldCluster.java': source('HoldCluster.java'),
  });
  const { stdout, stderr } = await runProgram('mvn', ['-B', 'test', ...IN_PARALLEL], options);
  const output = `${stdout}${stderr}`;
  assert.match(output, /Tests run: 15, Failures: 0, Errors: 2, Skipped: 0/);
  assert.match(output, /"msg":"Broker started"/);
  assert.match(output, /explore was stopped after 0 of 1 fault points.*\n.*\.startAt\("lose-response orders-0@0"\)/);
  assert.match(output, /killBroker: .*no broker 7/);
  assert.doesNotMatch(output, /\{"error"|Exception in thread/);
  assert.match(output, /The cluster of kill\(\):.*Topics:\s+orders/s);
  assert.match(output, /the cluster did not start\n.*--brokers.*many/);
  await context.test(
    'parallel JVMs without a PATH share one private extraction, and leave no cluster behind',
    (inner) => checkExtraction(inner, options.workingDirectory!),
  );
});

test('Spring Boot test classes share one cluster, with and without resets, which ends with the JVM', async (context) => {
  if (requireToolchain(context, await findJUnit('spring-boot')) === undefined) return;
  const options = project(context, 'spring-boot', {});
  const directory = options.workingDirectory!;
  await installExtension();
  // It has a context of its own, whose listener stays off so that it takes no partitions from the other context.
  const withoutReset = `package example;
    import java.util.*;
    import sluice.junit.*;
    import org.junit.jupiter.api.*;
    import org.springframework.test.context.*;
    @org.springframework.boot.test.context.SpringBootTest(properties = "spring.kafka.listener.auto-startup=false")
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    class WithoutResetTest {
      @org.junit.jupiter.api.extension.RegisterExtension static SluiceCluster cluster = new SluiceCluster().withoutReset();
      @DynamicPropertySource static void kafka(DynamicPropertyRegistry properties) {
        properties.add("spring.kafka.bootstrap-servers", cluster::bootstrapServers);
      }
      @RepeatedTest(2) void recordsStay(RepetitionInfo info) throws Exception {
        cluster.call("produce", Map.of("topic", "audit", "records", List.of(Map.of("value", "lamp"))));
        Assertions.assertEquals(info.getCurrentRepetition(), cluster.call("records", Map.of("topic", "audit")).size());
      }
    }`;
  writeFileSync(join(directory, 'src/test/java/example/WithoutResetTest.java'), withoutReset);
  const environment = { ...options.environment, TMPDIR: join(directory, 'tmp') };
  mkdirSync(environment.TMPDIR);
  const { stdout } = await runProgram('mvn', ['-B', 'test'], { ...options, environment });
  const output = String(stdout);
  assert.match(output, /Tests run: 5, Failures: 0, Errors: 0, Skipped: 0/);
  assert.equal(new Set(output.match(/bootstrap\.servers = .*/g)).size, 1);
  await until(() => readdirSync(environment.TMPDIR).find((name) => name.startsWith('sluice')), {
    timeoutMs: BUILD_TIMEOUT_MS,
  });
});

for (const onBoot3 of [true, false]) {
  test(`on Spring Boot ${onBoot3 ? 3 : 4}, a cached context takes no records from a second context`, async (context) => {
    if (requireToolchain(context, await findJUnit('spring-boot', { onBoot3 })) === undefined) return;
    // In alphabetical order, it runs between the example's two classes, which share the first context.
    const mocked = `package example;
      import java.util.Map;
      import org.mockito.Mockito;
      import org.springframework.kafka.listener.adapter.RecordFilterStrategy;
      class MockedTest extends KafkaTestBase {
        @org.springframework.beans.factory.annotation.Autowired org.springframework.kafka.core.KafkaTemplate<String, String> kafka;
        @org.springframework.test.context.bean.override.mockito.MockitoBean RecordFilterStrategy<Object, Object> filter;
        @org.junit.jupiter.api.RepeatedTest(3) void theMockSeesEveryOrder() throws Exception {
          for (int partition = 0; partition < 3; partition++) kafka.send("orders", partition, null, "shelf").get();
          cluster.call("waitForGroup", Map.of("id", "invoicing"));
          Mockito.verify(filter, Mockito.times(3)).filter(Mockito.any());
        }
      }`;
    // Without its flush, a test ends before the producer's retry. The base class must keep that out of the next test.
    const invoices = 'src/test/java/example/InvoicesTest.java';
    const options = project(context, 'spring-boot', {
      'pom.xml': examplePom('spring-boot', { onBoot3 }),
      [invoices]: readFileSync(join(EXAMPLES, 'spring-boot', invoices), 'utf8').replace('kafka.flush();', ''),
      'src/test/resources/application.properties': 'spring.kafka.producer.properties.retry.backoff.ms=700',
      'src/test/java/example/MockedTest.java': mocked,
    });
    await installExtension();
    const output = String(
      (await runProgram('mvn', ['-B', 'test', '-Dsurefire.runOrder=alphabetical'], options)).stdout,
    );
    assert.match(output, onBoot3 ? /Spring Boot ::\s+\(v3\./ : /Spring Boot ::\s+\(v4\./);
    // The whole output would be cut off before the failure.
    assert.match(output.slice(output.lastIndexOf('Results:')), /Tests run: 6, Failures: 0, Errors: 0, Skipped: 0/);
  });
}

test('the Gradle snippet in the guide adds the extension and its broker to the test class path', async (context) => {
  const gradle = requireToolchain(context, await findCondaProgram('gradle', 'gradle=9.3.1'));
  if (gradle === undefined) return;
  const print = 'println(configurations.getByName("testRuntimeClasspath").asPath)';
  await installExtension();
  for (const file of ['build.gradle.kts', 'build.gradle']) {
    const script = ['plugins { id("java") }', ...blocksOf(GUIDE, 'Java', 'kotlin'), print].join('\n');
    const args = ['--offline', '--no-daemon', '--gradle-user-home', 'home', 'help'];
    const { stdout } = await runSuccessfully(gradle, args, project(context, 'java', { [file]: script }));
    assert.match(String(stdout), /sluice-junit-[^/]+\.jar.*sluice-platform-[^/]+\.jar/);
  }
});

test('without Maven, the build of the extension says what to install', async () => {
  const args = [codePath('scripts/release/build-archive.ts'), '--maven'];
  const { exitCode, stderr } = await runProgram(process.execPath, args, { environment: { PATH: '' } });
  assert.equal(exitCode, 1);
  assert.match(stderr, /mvn is not on the PATH.*Install Maven/);
});

test('a search finds the lost update of the Spring Boot example, and passes its fix', async (context) => {
  const programs = requireToolchain(context, findPostgres());
  if (programs === undefined || requireToolchain(context, await findJUnit('wallet-spring-boot')) === undefined) return;
  const postgres = await startPostgres(programs);
  context.after(postgres.stop);
  const options = project(context, 'wallet-spring-boot', {});
  await installExtension();
  const wallet = async (expectedExitCode: number, WALLET: string) => {
    const environment = {
      ...options.environment,
      ...postgres.environment,
      WALLET,
      JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1',
    };
    const { exitCode, stdout, stderr } = await runProgram('mvn', ['-B', 'test'], { ...options, environment });
    assert.equal(exitCode, expectedExitCode, `${stdout}${stderr}`);
    return `${stdout}${stderr}`;
  };
  assert.match(
    await wallet(1, ''),
    /expected: <500> but was: <0>.*processing payments-0 offset 0.*pass \.replay\("fail-request proxy-1#1 (?!BEGIN)/s,
  );
  assert.match(await wallet(0, 'fixed'), /explore tried .*lose-request-response +1 +0 +0/s);
});

test('the command in the guide starts three brokers for a script', async (context) => {
  const options = project(context, 'go', { 'run-tests': '#!/bin/sh\necho "$SLUICE_BROKERS"' });
  const { stdout } = await runSuccessfully('sh', ['-c', blocksOf(GUIDE, 'Any language')[0]!], options);
  assert.match(String(stdout), /^(127\.0\.0\.1:\d+[,\n]){3}$/);
});

test('the Python and Java code in the guide matches the examples', () => {
  const example = [
    'java/pom.xml',
    'python/pytest.ini',
    'python/test_orders.py',
    'python/test_invoices.py',
    'python/test_prices.py',
    'wallet-faststream/test_wallet.py',
    'wallet-spring-boot/src/test/java/example/WalletTest.java',
    'spring-boot/src/test/java/example/KafkaTestBase.java',
  ]
    .map((path) => readFileSync(join(EXAMPLES, path), 'utf8'))
    .join('');
  const pages = [GUIDE, 'guides/explore.md'];
  for (const { code } of findBlocks(pages, /^(python|ini|java|xml)$/)) assert.ok(example.includes(code), code);
});

test('Java clients authenticate with the properties file, and a producer loses nothing across resets', async (context) => {
  const jars = requireToolchain(context, await kafkaClassPath());
  if (jars === undefined) return;
  const jar = requireToolchain(
    context,
    await compileJava('test-cluster', join(clientsDirectory, 'test-cluster'), jars),
  );
  if (jar === undefined) return;
  const java = ['java', '-XX:TieredStopAtLevel=1', '-cp', `${jar}${delimiter}${jars}`, 'AcrossReset'];
  assert.equal(await testCluster([...CLUSTER, ...SECURED, '--', ...java]), '[a0, a1]\n[b0, b1]\n[c0, c1]\n');
});

test('KafkaJS authenticates with the provided settings', async (context) => {
  if (requireToolchain(context, await findNodeClient('kafkajs')) === undefined) return;
  const program = join(clientsDirectory, 'node', 'kafkajs-test-cluster.js');
  assert.equal(await testCluster([...CLUSTER, ...SECURED, '--', process.execPath, program]), 'first\n');
});
