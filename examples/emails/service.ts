/**
 * Signs users up by HTTP: `POST /users` with a JSON body `{ address }`. It adds a welcome email for now and a reminder for
 * later. The response is 202 when both jobs are stored.
 */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { Client } from 'sluice';
import type { Email } from './worker.ts';

const reminderMs = Number(process.env['REMINDER_MS'] ?? 24 * 60 * 60_000);
const client = new Client({ brokers: process.env['SLUICE_BROKERS'] ?? 'localhost:9092' });
const emails = client.queue<Email>('emails');

const server = createServer(async (request, response) => {
  try {
    const { address: to } = JSON.parse(await text(request)) as { address: string };
    await emails.addAll([
      { value: { to, subject: 'Welcome' } },
      { value: { to, subject: 'How is it going?' }, delayMs: reminderMs },
    ]);
    response.writeHead(202).end();
  } catch (error) {
    response.writeHead(error instanceof SyntaxError ? 400 : 503).end(String(error));
  }
});
server.listen(Number(process.env['PORT'] ?? 8080), 'localhost', () => {
  const address = server.address();
  console.log(`listening on ${typeof address === 'object' ? address?.port : address}`);
});

process.once('SIGTERM', () => server.close(() => void client.close()));
