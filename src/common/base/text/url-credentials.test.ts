import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasUrlCredentials, hideUrlCredentials, parseUrl, shownUrl } from './url-credentials.ts';

const WITH_CREDENTIALS = [
  'https://ann:Kx81@host/path',
  'https://Kx81@host',
  'https://:Kx81@host',
  'https://ann:a/Kx81+b@host',
  'https://ann:a@Kx81,b#c@host',
  'http://first:8081,http://ann:Kx81@second:8081',
  's3://id:Kx81@bucket/prefix',
  'https://host/keys?tenant=a&api_key=Kx81',
  'https://host/keys?X-Amz-Signature=Kx81',
];

test('detects and redacts usernames, passwords and secret query parameters', () => {
  for (const url of WITH_CREDENTIALS) {
    assert.ok(hasUrlCredentials(url), url);
    assert.doesNotMatch(hideUrlCredentials(`cannot use "${url}": refused`) + shownUrl(url), /Kx81/);
  }
  assert.equal(hideUrlCredentials('at https://a:b@host/x, try c@d'), 'at https://[hidden]@host/x, try c@d');
});

test('credentials are found in every notation that the URL parser accepts', () => {
  for (const url of ['https://ann:a Kx81@host', 'http:ann:Kx81@host', 'http://a, HTTP:\\\\ann:Kx81@host']) {
    assert.ok(hasUrlCredentials(url), url);
    assert.doesNotMatch(shownUrl(url), /Kx81/);
  }
});

test('other values with @ or parameters are not redacted', () => {
  for (const text of [
    'https://host/keys?p=sign_in&appid=7',
    'file:///home/ann@example.com/bucket',
    's3://bucket/a:b@c',
    '1@host:9093,2@other:9093',
    'User:ann@EXAMPLE.COM',
    'PLAINTEXT://a:9092,SSL://b:9093',
  ]) {
    assert.ok(!hasUrlCredentials(text), text);
  }
});

test('a password that the URL parser would read as a path is rejected or hidden', () => {
  for (const start of ['/', '?', '#', '\\']) assert.equal(parseUrl(`https://ann:${start}Kx81@host`), undefined);
  assert.doesNotMatch(shownUrl(parseUrl('https://ann:12/Kx81@host')!), /Kx81/);
  for (const url of ['https://host:8443/ann@example.com', 'file:///C:/ann@example.com', 'https://ann:%2Fb@host/'])
    assert.equal(parseUrl(url)?.href, url);
});
