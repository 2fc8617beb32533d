/**
 * The tag of fields that only Sluice has. Kafka numbers its tags from 0, and brokers and clients skip tags that they do
 * not know (KIP-482). So such a field needs no API of its own, and brokers of different versions or systems can be in
 * one cluster: a broker that does not know the field sends an ordinary response without the field. Use it only to add to a
 * message. A new question belongs into SluiceQuery.
 */
export const OWN_TAG = 10_000;
