/** The same test for Jest and Vitest, whose timers are fake from before the package loads. */
module.exports = async ({ Client, json, startBroker }, expect) => {
  expect(setTimeout.clock).toBeDefined();
  const read = async (item) => {
    const broker = await startBroker({ topics: ['orders'] });
    const client = new Client({ brokers: broker.bootstrapServers });
    broker.addFault({ requests: 'Produce', error: 'NOT_ENOUGH_REPLICAS', times: 1 });
    client.producer({ value: json() }).write({ topic: 'orders', key: 'a', value: { item } });
    const [waited] = await broker.waitForRecords('orders', { timeoutMs: 30_000 });
    expect(waited.timestamp).toBe(Date.now());
    const records = [waited];
    const consumer = client.consumer({ groupId: 'billing', topics: ['orders'], until: 'end', value: json() });
    for await (const record of consumer) records.push(record);
    await client.close();
    await broker.close();
    return records;
  };
  const [lamp, same, desk] = await Promise.all(['lamp', 'lamp', 'desk'].map(read));
  expect(lamp).toStrictEqual(same);
  for (const index of [0, 1]) expect(lamp[index]).not.toEqual(desk[index]);
  expect(lamp[1]).toMatchObject({ offset: 0n, value: { item: 'lamp' } });
};
