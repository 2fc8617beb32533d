/** `sluice consume --format csv` and `--columns` */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { avro } from '../../../src/index.ts';
import { startCluster, type TestCluster } from '../../../src/testing/index.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const HEADER = '\ufeffpartition,offset,timestamp,key,value,headers\r\n';
let cluster: TestCluster;
let sluice: SluiceCommand;
const consume = (line: string) => sluice.run(['consume', '--from-beginning', '--exit', ...line.split(' ')]);

before(async () => {
  cluster = await startCluster({ topics: { orders: 1, encoded: 1, empty: 1 }, schemaRegistry: true });
  sluice = new SluiceCommand({ brokers: cluster.bootstrapServers });
  const client = cluster.client();
  await client.producer().sendAll([
    { topic: 'orders', key: '00042', value: '{"total":-19.90,"note":"=A1"}' },
    { topic: 'orders', key: 'b', value: null },
  ]);
  const schema = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }] };
  await client.producer({ value: avro({ schema }) }).send({ topic: 'encoded', value: { id: 2n ** 62n } });
});
after(() => cluster.close());

it('writes whole records after one header row, with their stored bytes', async () => {
  assert.equal(
    (await consume('orders --format csv')).stdout.replace(/,20[\d\-T:.]+Z,/g, ',TIME,'),
    `${HEADER}0,0,TIME,'00042,"{""total"":-19.90,""note"":""=A1""}",\r\n0,1,TIME,b,null,\r\n`,
  );
  assert.match((await consume('encoded --format csv')).stdout, /,base64:AAAAAA/);
  assert.equal((await consume('empty --format csv')).stdout, HEADER);
});

it('writes a report of decoded fields, and names a column that no record has', async () => {
  const { stdout, stderr } = await consume('orders --columns key,total,value.note,totl');
  assert.equal(stdout, "\ufeffkey,total,value.note,totl\r\n'00042,-19.90,'=A1,\r\nb,,,\r\n");
  assert.match(stderr, /no record has the field: totl\n/);
  assert.equal((await consume('encoded --format csv --columns id')).stdout, "\ufeffid\r\n'4611686018427387904\r\n");
});

it('rejects columns that it cannot write', async () => {
  for (const options of ['--columns id --json', '--columns id --format json', '--columns items[0]']) {
    const { stdout, stderr } = await consume(`orders ${options}`);
    assert.equal(stdout, '');
    assert.match(stderr, /columns/);
  }
});
