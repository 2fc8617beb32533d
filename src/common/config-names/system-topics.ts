/** The names of the topics in which brokers keep the state of groups, transactions and schemas. */

export const OFFSETS_TOPIC = '__consumer_offsets';
export const TRANSACTION_STATE_TOPIC = '__transaction_state';
export const SHARE_GROUP_STATE_TOPIC = '__share_group_state';
export const SCHEMAS_TOPIC = '_schemas';
