/**
 * Writes the drop-in replacement for KafkaJS. Its code is in one bundle. The other files mirror the paths of KafkaJS
 * that applications import or that tracing libraries patch.
 *
 * No file may require index.js. Test runners would hand that file their mock, and tracing libraries would patch the
 * package a second time.
 */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as bundled from '../../src/client/kafkajs/package/entry.ts';
import { INNER_FILES } from '../../src/client/kafkajs/package/inner-files.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { writeTypes } from './declarations.ts';
import { importPath, write, writeJson } from './files.ts';
import {
  CLIENT_ENTRIES,
  KAFKAJS_BUNDLE,
  NATIVE_PACKAGES,
  packageNames,
  standInVersion,
  TRACED_FILES,
} from './packages.ts';

const manifest = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
const ENTRY = 'index.js';
const BUNDLE = `${KAFKAJS_BUNDLE}.js`;
/**
 * Tracing libraries identify a package by the directory after the last `node_modules` in a path. pnpm names that directory
 * after the package rather than its alias. So the package has a copy of the traced files at a path that they recognize.
 */
const NAMED_COPY = 'traced/node_modules/kafkajs';

/** Deployment tools may prune the nested `node_modules`, which only tracing needs. */
const LOAD_TRACED_CLASS = `function loadKafka() {
  try {
    const isAliased = typeof __dirname === 'string' && !/[\\\\/]kafkajs$/.test(__dirname);
    return isAliased ? require('./${NAMED_COPY}/${ENTRY}').Kafka : require('./src/index.js');
  } catch (error) {
    if (error.code !== 'MODULE_NOT_FOUND') throw error;
    return bundled.Kafka;
  }
}`;

/**
 * As with KafkaJS, a spy on the default import must affect the named imports, and the reverse, so a copy would not do. The proxy
 * hides its own name, because programs unwrap `default` in a loop or serialize the exports.
 */
const DEFINE_DEFAULT_EXPORT = `const isVisible = (name) => name !== 'default' && name !== '__esModule';
exports.default = new Proxy(exports, {
  get: (target, name) => (isVisible(name) ? target[name] : undefined),
  has: (target, name) => isVisible(name) && name in target,
  ownKeys: (target) => Reflect.ownKeys(target).filter(isVisible),
  getOwnPropertyDescriptor: (target, name) => (isVisible(name) ? Reflect.getOwnPropertyDescriptor(target, name) : undefined),
});`;

/** Writes everything except the bundles. */
export function completeKafkajsPackage(directory: string): void {
  writeTypes(directory, { index: CLIENT_ENTRIES['kafkajs']! });
  writeEntry(directory);
  writeInnerFiles(directory);
  writeNamedCopy(directory);
  for (const name of ['LICENSE', 'NOTICE']) cpSync(join(projectRoot, name), join(directory, name));
  writeJson(join(directory, 'package.json'), {
    name: packageNames().kafkajs,
    version: standInVersion(),
    description: `The Kafka client of Sluice ${manifest.version} with the interface of kafkajs`,
    type: 'commonjs',
    main: './index.js',
    types: './index.d.ts',
    ...clientFields(),
  });
}

/** What this package and `sluice-client` have in common in package.json. */
export function clientFields(): object {
  const { license, engines, dependencies } = manifest;
  const optionalDependencies = Object.fromEntries(NATIVE_PACKAGES.map((name) => [name, dependencies[name]]));
  return { license, engines, optionalDependencies };
}

/** Assigns each export by name, so that Node detects it. The bundle's own exports stay unchanged. */
function writeEntry(directory: string): void {
  const names = Object.keys(bundled).filter((name) => name !== 'Kafka' && name !== 'default');
  const lines = [
    "'use strict';",
    `const bundled = require('./${BUNDLE}');`,
    LOAD_TRACED_CLASS,
    // A proxy can hide only a configurable property.
    "Object.defineProperties(exports, { __esModule: { value: true, configurable: true }, [Symbol.toStringTag]: { value: 'Module' } });",
    'exports.Kafka = loadKafka();',
    ...names.map((name) => `exports.${name} = bundled.${name};`),
    DEFINE_DEFAULT_EXPORT,
  ];
  write(join(directory, ENTRY), `${lines.join('\n')}\n`);
}

function writeInnerFiles(directory: string): void {
  for (const [name, content] of Object.entries(INNER_FILES)) {
    const path = `src/${name}.js`;
    const value = `require('${importPath(path, BUNDLE)}').Kafka[Symbol.for('sluice.kafkajs.files')]['${name}']`;
    // Node detects the named exports of a CommonJS module by scanning its source.
    const names = typeof content === 'function' ? [] : Object.keys(content).join(', ');
    const hint = names.length === 0 ? '' : `0 && (module.exports = { ${names} });\n`;
    write(join(directory, path), `module.exports = ${value};\n${hint}`);
  }
  write(join(directory, 'types', 'index.d.ts'), "export * from '../index.js';\n");
}

function writeNamedCopy(directory: string): void {
  const copy = join(directory, NAMED_COPY);
  for (const path of Object.values(TRACED_FILES)) cpSync(join(directory, path), join(copy, path));
  write(join(copy, BUNDLE), `module.exports = require('${importPath(`${NAMED_COPY}/${BUNDLE}`, BUNDLE)}');\n`);
  write(join(copy, ENTRY), `module.exports = { ...require('./${BUNDLE}'), Kafka: require('./src/index.js') };\n`);
  writeJson(join(copy, 'package.json'), { name: 'kafkajs', version: standInVersion(), private: true, main: ENTRY });
}
