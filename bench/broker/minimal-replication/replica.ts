/**
 * The least that each of three Node processes must do for the everyday load. The leader writes a record and pushes it to two
 * followers. They write and acknowledge it. The leader responds to the producer and to a consumer, which then asks again.
 *
 * usage: node replica.js FILE PORT FOLLOWER_PORT FOLLOWER_PORT
 * prints its port when it is connected to the followers.
 */
import { openSync, writeSync } from 'node:fs';
import { createServer, Socket, type SocketConstructorOpts } from 'node:net';
import { retry } from '../retry.ts';
import { connectTo, handleOf, Message, RECORD_BYTES, reader, send } from './messages.ts';

const RETRY_MS = 20;

const log = openSync(process.argv[2]!, 'a');
const [port, ...followerPorts] = process.argv.slice(3).map(Number);
const record = Buffer.alloc(RECORD_BYTES);
const waitingProducers: Socket[] = [];
const replicated = [0, 0];
let highWatermark = 0;
let consumer: Socket;

function onRequest(type: number, socket: Socket): void {
  if (type === Message.produce) {
    writeSync(log, record);
    waitingProducers.push(socket);
    for (const follower of followers) send(follower, Message.replicate);
  } else if (type === Message.replicate) {
    writeSync(log, record);
    send(socket, Message.replicated);
  } else if (type === Message.join) {
    consumer = socket;
    send(socket, Message.join);
  }
}

function onReplicated(follower: number): void {
  replicated[follower]!++;
  for (; highWatermark < Math.min(replicated[0]!, replicated[1]!); highWatermark++) {
    send(waitingProducers.shift()!, Message.produced);
    send(consumer, Message.fetched);
  }
}

createServer({ pauseOnConnect: true, noDelay: true }, (accepted) => {
  // Only a new socket can read into a given buffer, so it takes over the handle of the accepted one.
  const options = { handle: handleOf(accepted), onread: reader((type) => onRequest(type, socket)) };
  const socket: Socket = new Socket(options as unknown as SocketConstructorOpts).on('error', () => undefined).resume();
}).listen(port, '127.0.0.1');

const followers = await Promise.all(
  followerPorts.map((other, index) => retry(RETRY_MS, () => connectTo(other, () => onReplicated(index)))),
);
console.log(String(port));
