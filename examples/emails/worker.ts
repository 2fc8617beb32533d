/** Sends emails through the HTTP interface of a mail provider at MAIL_URL. Run several workers to share the jobs. */
import { Client, json } from 'sluice';

export interface Email {
  readonly to: string;
  readonly subject: string;
}

/** A job that fails this check becomes a dead letter, and the handler never sees it. */
function checkEmail(content: unknown): Email {
  const { to, subject } = content as Partial<Email>;
  if (typeof to !== 'string' || typeof subject !== 'string') throw new Error('an email needs to and subject');
  return { to, subject };
}

const mailUrl = process.env['MAIL_URL'] ?? 'http://localhost:8025/send';
const client = new Client({ brokers: process.env['SLUICE_BROKERS'] ?? 'localhost:9092' });
const emails = client.queue('emails', { value: json(checkEmail), attempts: 8 });

// Finishes the running jobs. Other workers get the rest at once.
process.once('SIGTERM', () => void client.close({ timeoutMs: 20_000 }));

await emails.process(
  async (job) => {
    // A job can run twice. The provider recognizes that by its uid, which no job of any other queue has.
    const headers = { 'idempotency-key': job.uid };
    const body = JSON.stringify(job.value);
    const response = await fetch(mailUrl, { method: 'POST', headers, body, signal: job.signal });
    const message = await response.text();
    if (response.status === 400) return job.reject(message);
    if (response.status === 429) {
      const seconds = Number(response.headers.get('retry-after')) || 60;
      return job.retry({ delayMs: seconds * 1000, reason: message });
    }
    if (!response.ok) throw new Error(`the provider has responded with ${response.status}`);
    console.log(`sent "${job.value.subject}" to ${job.value.to}`);
  },
  {
    concurrency: 10,
    timeoutMs: 60_000,
    onError: (error, job) => console.error(`attempt ${job.attempt} of job ${job.id} has failed: ${error}`),
  },
);
