/** Correct and incorrect uses of the types of zod and Valibot. The build compiles this file; it never runs. */
import * as v from 'valibot';
import { z } from 'zod';
import { type Client, json, jsonSchema, type Producer, type Queue, type Serde } from '../../../src/index.ts';

declare const client: Client;
const topic = 'orders';

const Order = z.object({ price: z.string().transform(Number), note: z.string().default('') });
const ValibotOrder = v.object({ price: v.pipe(v.string(), v.transform(Number)), note: v.optional(v.string(), '') });

export async function producersTakeTheInputAndConsumersGetTheOutput(): Promise<void> {
  const serdes = [json(Order), json(ValibotOrder), jsonSchema({ schema: Order }), jsonSchema({ schema: ValibotOrder })];
  // @ts-expect-error: this is the output
  await client.producer({ value: jsonSchema({ schema: Order }) }).send({ topic, value: Order.parse({ price: '1' }) });
  for (const value of serdes) {
    const producer = client.producer({ value });
    await producer.send({ topic, value: { price: '19.99' } });
    // @ts-expect-error: this is the output
    await producer.send({ topic, value: Order.parse({ price: '19.99' }) });
    for await (const record of client.consumer({ value })) record.value! satisfies { price: number; note: string };

    const queue = client.queue('orders', { value });
    await queue.add({ price: '19.99' });
    await queue.addAll([{ value: { price: '19.99' } }]);
    await queue.schedule('daily', { everyMs: 1000 }, { price: '19.99' });
    (await queue.get('id'))?.value?.price satisfies number | undefined;
    await queue.process(async (job) => {
      job.value satisfies { price: number; note: string };
      // @ts-expect-error: this is the output
      await queue.add(job.value);
      // @ts-expect-error: this is the output
      await queue.addAll([{ value: job.value }]);
      // @ts-expect-error: this is the output
      await queue.schedule('daily', { everyMs: 1000 }, job.value);
    });
  }
}

export async function aRoundedNumberCanBeForwarded(): Promise<void> {
  const Cart = z.object({ items: z.array(z.object({ price: z.number().transform(Math.round).optional() })) });
  const carts = client.queue('carts', { value: jsonSchema({ schema: Cart }) });
  const input: z.input<typeof Cart> = { items: [{ price: 19.99 }] };
  await carts.add(input);
  await carts.process(async ({ value }) => {
    value satisfies z.output<typeof Cart>;
    await carts.add(value);
    await carts.add({ ...value });
  });

  const totals = client.queue('totals', { value: json(Cart) }).withResult<number>();
  (await totals.result('id')) satisfies number;
  await totals.process(({ value }) => void totals.add(value));
  // @ts-expect-error: the result is a number
  await totals.process(() => 'text');

  const value = json(v.object({ price: v.pipe(v.number(), v.transform(Math.round)) }));
  const producer = client.producer({ value });
  await producer.send({ topic, value: { price: 19.99 } });
  for await (const record of client.consumer({ value })) await producer.send({ topic, value: record.value });
}

export async function programsThatNameOnlyTheOutputCompile(): Promise<void> {
  const Tree = z.object({
    id: z.string().brand('Id'),
    name: z.string().transform((name) => name.trim()),
    size: z.number().default(1),
    get children() {
      return z.array(Tree);
    },
  });
  type Tree = z.infer<typeof Tree>;
  const value = jsonSchema({ schema: Tree });
  const serde: Serde<Tree> = value;
  const producer: Producer<string | Uint8Array, Tree> = client.producer({ value });
  const queue: Queue<Tree> = client.queue('trees', { value });
  const named = client.queue<Tree, string>('trees', { value });
  for await (const record of client.consumer({ value })) {
    await client.producer({ value }).send({ topic, value: record.value });
    await producer.send({ topic, value: record.value });
    await Promise.all([queue.add(record.value!), named.add(record.value!)]);
  }
  jsonSchema<Tree>({ schema: Tree }) satisfies typeof serde;
  jsonSchema({ schema: Tree, check: (content) => content as Tree }) satisfies typeof serde;
  json(Tree.parse) satisfies typeof serde;
  await client
    .producer({ value: jsonSchema<z.input<typeof Order>>({ schema: Order }) })
    .send({ topic, value: { price: '1' } });
  // biome-ignore lint/suspicious/noExplicitAny: programs do this
  const untyped = client.queue('any', { value: jsonSchema<any>({ schema: Order }) });
  await untyped.add(1);
  await untyped.process((job) => job.value.anything);
  const frozen = client.queue('frozen', { value: jsonSchema({ schema: v.pipe(v.array(v.string()), v.readonly()) }) });
  await frozen.process((job) => frozen.add(job.value));
}

export function genericFunctionsCompile<T, S extends z.ZodType>(a: z.ZodType<T>, b: S, c: v.GenericSchema<T>): void {
  const [first, second, third] = [jsonSchema({ schema: a }), jsonSchema({ schema: b }), jsonSchema({ schema: c })];
  first satisfies Serde<T>;
  second satisfies Serde<z.output<S>>;
  third satisfies Serde<T>;
  json(a) satisfies Serde<T>;
  json(c) satisfies Serde<T>;
}

export function typesWithoutTransformationsAreThoseOfTheLibrary(): void {
  type Same<A, B> = (<X>() => X extends A ? 1 : 2) extends <X>() => X extends B ? 1 : 2 ? true : false;
  const value = json(Order);
  true satisfies Same<typeof value, Serde<z.output<typeof Order>, z.input<typeof Order>>>;
  const unknowns = jsonSchema<unknown>({ schema: Order });
  true satisfies Same<typeof unknowns, Serde<unknown>>;
}
