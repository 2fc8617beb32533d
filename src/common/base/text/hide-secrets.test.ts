import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../random.ts';
import { hideSecrets } from './hide-secrets.ts';

test('hides the user info and query of URLs, and keeps the text around them', () => {
  const cases = [
    ['GET https://ann:Kx81@db:5432/a?x=Kx81&y=2 failed', 'GET https://[hidden]@db:5432/a?[hidden] failed'],
    ['(at postgres://ann:/Kx81+@db/a?q=Kx81).', '(at postgres://[hidden]@db/a?[hidden]).'],
    ['{"url":"http://a/b?x=Kx81","status":500}', '{"url":"http://a/b?[hidden]","status":500}'],
    ['https://a:8443/b?mail=ann@c&x=Kx81 failed', 'https://[hidden] failed'],
    ['https://ann:Kx81?Kx81@a/b?x=Kx81', 'https://[hidden]'],
    ['https://a/b#access_token=Kx81', 'https://a/b#[hidden]'],
    ["GET 'https://a/b?name='ann'&x=Kx81' failed", "GET 'https://a/b?[hidden]' failed"],
    ['https://a/b?q=red lamp&api_key=Kx81 failed', 'https://a/b?[hidden] lamp&api_key=[hidden] failed'],
    ['https://a/b?q={"c":"d","e":1}&sig=Kx81', 'https://a/b?[hidden]"c":"d","e":1}&sig=[hidden]'],
    ['{"url":"https://ann:K"x,81@a","to":"b@c"}', '{"url":"https://[hidden]@a","to":"b@c"}'],
  ] as const;
  for (const [text, expected] of cases) {
    assert.equal(hideSecrets(text), expected);
    assert.equal(hideSecrets(expected), expected);
  }
  for (const text of ['at f (file:///a/@b/c.js?v=1:2:3)', 'is ann@a there? See https://a/b#c', 'SSL://a:1,SSL://b:2'])
    assert.equal(hideSecrets(text), text);
});

test('keeps the JSON fields between a URL and an email address', () => {
  const body = (url: string) => JSON.stringify({ link: { url }, code: 'NO_STOCK', user: 'ann@shop.example' });
  for (const url of ['https://shop.example', 'http://stock:8080/errors'])
    for (const text of [body(url), JSON.stringify(body(url))]) assert.equal(hideSecrets(text), text);
  assert.equal(hideSecrets(body('https://a/b?x=Kx81')), body('https://a/b?[hidden]'));
});

test('hides a secret that a server echoes whole, in part or escaped', () => {
  const secret = 'Kx81-Kx81+Kx81 Kx81/Kx81';
  for (const echo of [secret, secret.slice(0, 10), encodeURIComponent(secret), JSON.stringify({ secret })])
    assert.match(hideSecrets(`invalid: ${echo} expired`, [undefined, '', secret]), /^invalid: (\[hidden\] )+expired$/);
  assert.equal(hideSecrets('password "Kx81" is wrong', ['Kx81']), 'password [hidden] is wrong');
});

test('no password or query of a URL survives, whatever characters it has', () => {
  const alphabet = 'ab/?#@:+=%&,.\\';
  for (let seed = 0; seed < 2000; seed++) {
    const random = seededRandom(seed);
    const noise = () => [...random.bytes(2)].map((byte) => alphabet[byte % alphabet.length]).join('');
    const [password, query] = [`${noise()}Kx81${noise()}`, `${noise()}Kx81${noise()}`];
    const text = `cannot use https://ann:${password}@host/path?q=${query} now`;
    if (text.split('://').length > 2) continue;
    assert.doesNotMatch(hideSecrets(text), /Kx81/, `seed ${seed}: ${text}`);
  }
});
