import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visibleLine, visibleText } from './visible-text.ts';

test('characters that are invisible or reorder text are shown', () => {
  assert.equal(visibleText('a\0b\x1b[31m\x7f'), 'a␀b␛[31m␡');
  assert.equal(visibleText('invoice\u202efdp.exe'), 'invoice[U+202E]fdp.exe');
});

test('other text stays as it is, in every script', () => {
  const text = '<b>"quoted"</b> & שלום مرحبا 👩‍💻\n\tnext';
  assert.equal(visibleText(text), text);
  assert.equal(visibleLine('a\nb\tc'), 'a␊b␉c');
});
