import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MIN_NODE_VERSION, nodeVersionProblem } from './node-version.ts';

const [major, minor] = MIN_NODE_VERSION.split('.').map(Number);

test('an older Node gets a message with both versions', () => {
  for (const node of ['9.11.2', `${major - 1}.99.0`, `${major}.${minor - 1}.9`])
    assert.equal(
      nodeVersionProblem({ node }),
      `Sluice requires Node.js ${MIN_NODE_VERSION} or later, but this is ${node}`,
    );
});

test('the minimum and later releases are accepted', () => {
  for (const node of [`${MIN_NODE_VERSION}.0`, `${major}.100.0`, `${major + 1}.0.0-nightly1`])
    assert.equal(nodeVersionProblem({ node }), undefined);
});

test('Bun and Deno are accepted whichever Node version they report', () => {
  for (const runtime of ['bun', 'deno'])
    assert.equal(nodeVersionProblem({ node: '24.3.0', [runtime]: '1.0.0' }), undefined);
});
