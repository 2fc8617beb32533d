/** Subjects, and records with schemas, in a browser. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import { ConsolePage, serveConsoleOf, skipReason } from '../../harness/console/browser.ts';
import { EXACT_ORDER, orderSchema, SMALL_ORDER } from '../../harness/console/schema-examples.ts';

it('the console registers and updates a schema, and uses it to produce and search records', {
  skip: skipReason,
}, async () => {
  await using broker = await startBroker({ topics: { orders: 1 }, schemaRegistry: true });
  await using served = await serveConsoleOf(broker.bootstrapServers);
  await using page = await ConsolePage.open();
  const text = (wanted: string | RegExp) => page.page.getByText(wanted).first().waitFor();
  const dialog = page.page.locator('dialog');
  const schemaField = dialog.getByLabel('Schema', { exact: true });
  const valueField = dialog.getByLabel('Value', { exact: true });

  await page.open(served, '/schemas');
  await text('There are no subjects yet');
  await page.button('Register schema').click();
  await page.field('Subject').fill(' orders-value ');
  await schemaField.fill(orderSchema());
  assert.match(await page.apply('Register'), /sluice schemas register orders-value - /);
  await text('"orderId"');
  await page.photograph('subject');

  await page.open(served, '/topics/orders');
  await page.page.getByRole('link', { name: 'orders-value, version 1' }).waitFor();
  await page.photograph('topic-schemas');
  await page.button('Send record').click();
  await until(async () => (await valueField.inputValue()).includes('"price": 0.00'), 'the form has an example');
  await valueField.fill('{"orderId": "one", "price": 1}');
  await dialog.getByRole('button', { name: 'Send', exact: true }).click();
  await dialog
    .getByRole('alert')
    .getByText(/orderId/)
    .waitFor();
  await page.photograph('send-with-schema');
  await valueField.fill(EXACT_ORDER);
  await page.apply('Send');
  await page.button('Send record').click();
  await page.field('Subject of the value').waitFor();
  await valueField.fill(SMALL_ORDER);
  await page.apply('Send');
  await served.client.producer().send({ topic: 'orders', value: Buffer.from([0, 0, 0, 0, 1, 0xff]) });

  await page.open(served, '/topics/orders/records');
  await page.row('Not decoded').click();
  await text('000000  00 00 00 00 01 ff');
  await page.photograph('undecoded-record');
  await page.field('Search records').fill('value.orderId = 1');
  await page.button('Search').last().click();
  await page.page.getByRole('alert').getByText(/==/).waitFor();
  await page.photograph('wrong-filter');
  await page.field('Search records').fill('value.orderId > 5000');
  await page.field('Search records').press('Enter');
  await text(/^1 record$/);
  await page.page.locator('.panel').waitFor();
  assert.equal(page.view, '/topics/orders/records?filter=value.orderId+%3E+5000&record=0%3A0');
  await page.button('Options').click();
  await text("--filter 'value.orderId > 5000'");
  await page.row('9007199254740993').click();
  await page.page.locator('.panel').getByText('12345678901234567890.10').waitFor();
  await page.photograph('decoded-record');
  await page.button('Edit and send again').click();
  await page.apply('Send');
  const [first, , , again] = await broker.records('orders');
  assert.deepEqual(again?.value, first?.value);
  assert.equal(await page.page.locator('img[src=x]').count(), 0);

  await page.page.getByRole('link', { name: 'orders-value, version 1' }).click();
  await page.button('New version').click();
  await schemaField.fill(orderSchema({ name: 'country', type: 'string' }));
  await page.button('Check compatibility').click();
  await dialog
    .getByRole('alert')
    .getByText(/country/)
    .waitFor();
  await page.photograph('refused-schema');
  await schemaField.fill(orderSchema({ name: 'country', type: 'string', default: 'DE' }));
  await page.apply('Register');
  await page.page.getByRole('link', { name: 'Differences' }).click();
  await page.page.locator('ins', { hasText: 'country' }).waitFor();
  await page.photograph('schema-differences');
  await page.otherAction('Change compatibility');
  await page.field('Compatibility').selectOption('FULL');
  await page.apply('Change');
  await page.otherAction('Delete version 2');
  await page.apply('Delete');
  await page.row('Deleted').waitFor();
  await page.open(served, '/schemas');
  await page.row('orders-value').getByText('Avro').waitFor();
  await page.photograph('subjects');

  await page.button('Register schema').click();
  await page.field('Subject').fill('times');
  await schemaField.fill('{"type": "long", "logicalType": "timestamp-millis"}');
  await page.apply('Register');
  await page.button('New version').click();
  await schemaField.fill('{"type": "long", "logicalType": "timestamp-micros"}');
  await dialog.getByText(/other clients .*wrong/i).waitFor();

  await using plain = await startBroker();
  await using withoutRegistry = await serveConsoleOf(plain.bootstrapServers);
  await page.open(withoutRegistry, '/schemas');
  await text('sluice.schema.registry.enable=true');
  await page.photograph('no-registry');
  page.checkFaults();
});
