/** One order in Avro, Protobuf and JSON Schema. Each schema refers to another one for the total. */

export const ORDER = { id: 4711, buyer: '', tags: ['new', 'größer'], total: { cents: -1990, currency: 'EUR' } };

const avroRecord = (name: string, fields: Record<string, unknown>): string =>
  JSON.stringify({
    namespace: 'shop',
    name,
    type: 'record',
    fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
  });

export const AVRO_ORDER = {
  type: 'AVRO',
  schema: avroRecord('Order', {
    id: 'long',
    buyer: 'string',
    tags: { type: 'array', items: 'string' },
    total: 'shop.Money',
  }),
  reference: { name: 'shop.Money', schema: avroRecord('Money', { cents: 'int', currency: 'string' }) },
} as const;

const jsonObject = (title: string, properties: object): string =>
  JSON.stringify({
    $id: `${title.toLowerCase()}.json`,
    title,
    type: 'object',
    properties,
    required: Object.keys(properties),
  });

export const JSON_ORDER = {
  type: 'JSON',
  schema: jsonObject('Order', {
    id: { type: 'integer' },
    buyer: { type: 'string' },
    tags: { type: 'array', items: { type: 'string' } },
    total: { $ref: 'money.json' },
  }),
  reference: {
    name: 'money.json',
    schema: jsonObject('Money', { cents: { type: 'integer' }, currency: { type: 'string', pattern: '^[A-Z]{3}$' } }),
  },
} as const;

const ORDER_FIELDS = 'int64 id = 1; string buyer = 2; repeated string tags = 3; Money total = 4;';

export const PROTOBUF_ORDER = {
  type: 'PROTOBUF',
  schema: `syntax = "proto3";
package shop;
import "shop/money.proto";
import "google/protobuf/timestamp.proto";
option java_multiple_files = true;
message Order { ${ORDER_FIELDS} }
message Archive {
  google.protobuf.Timestamp closed = 1;
  message Entry { ${ORDER_FIELDS} }
}`,
  reference: {
    name: 'shop/money.proto',
    schema: 'syntax = "proto3"; package shop; message Money { sint32 cents = 1; string currency = 2; }',
  },
  message: 'shop.Order',
  messageIndexes: [0],
} as const;

const fields = (...declarations: [name: string, type: string, label?: string][]): object[] =>
  declarations.map(([name, type, label = 'OPTIONAL'], index) => ({
    name,
    jsonName: name,
    number: index + 1,
    label: `LABEL_${label}`,
    ...(type.startsWith('.') ? { type: 'TYPE_MESSAGE', typeName: type } : { type: `TYPE_${type}` }),
  }));
const orderFields = fields(
  ['id', 'INT64'],
  ['buyer', 'STRING'],
  ['tags', 'STRING', 'REPEATED'],
  ['total', '.shop.Money'],
);

/** The same files, as protoc puts them into generated code. */
export const PROTOBUF_DESCRIPTORS: readonly object[] = [
  {
    name: 'shop/money.proto',
    package: 'shop',
    syntax: 'proto3',
    messageType: [{ name: 'Money', field: fields(['cents', 'SINT32'], ['currency', 'STRING']) }],
  },
  {
    name: 'shop/order.proto',
    package: 'shop',
    syntax: 'proto3',
    dependency: ['shop/money.proto', 'google/protobuf/timestamp.proto'],
    options: { javaMultipleFiles: true },
    messageType: [
      { name: 'Order', field: orderFields },
      {
        name: 'Archive',
        field: fields(['closed', '.google.protobuf.Timestamp']),
        nestedType: [{ name: 'Entry', field: orderFields }],
      },
    ],
  },
];
