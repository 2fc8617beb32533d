import assert from 'node:assert/strict';
import { it } from 'node:test';
import { describeLogDirs } from '../../../protocol/apis/describe-log-dirs.ts';
import { decodeMessage, encodeToBuffer } from '../../../protocol/codec.ts';
import type { BrokerServices } from '../../services.ts';
import type { RequestContext } from '../handler.ts';
import { handleDescribeLogDirs } from './describe-log-dirs.ts';

it('another broker gets the latest metrics for the web console, or null if this broker collects none', async () => {
  let sample: Buffer | undefined;
  const services = { consoleSample: () => sample } as unknown as BrokerServices;
  const { request, response } = describeLogDirs;
  const ask = async () => {
    const asked = decodeMessage(request, 5, encodeToBuffer(request, 5, { topics: [], wantsConsoleSample: true }));
    const reply = await handleDescribeLogDirs(services).handle(asked, {} as RequestContext);
    return decodeMessage(response, 5, encodeToBuffer(response, 5, reply as never)).consoleSample;
  };
  assert.equal(await ask(), null);
  sample = Buffer.from('sample');
  assert.equal(String(await ask()), 'sample');
});
