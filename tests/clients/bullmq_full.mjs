// bullmq_full.mjs - for bullmq_beside_cache: PORT fill, or PORT drain. The first adds jobs until
// the server refuses one, and writes their number into a file. The second works on them; its status
// is 0 if each was done.
import { readFileSync, writeFileSync } from 'node:fs';
import { Queue, Worker } from 'bullmq';

const connection = { port: Number(process.argv[2]), host: '127.0.0.1' };
const JOBS_MAX = 100000, LIMIT_MS = 120000;

async function fill() {
  const queue = new Queue('full', { connection });
  for (let i = 0; i < JOBS_MAX; i++) {
    try {
      await queue.add('job', { i, text: 'x'.repeat(2000) }, { removeOnComplete: true });
    } catch (error) {
      console.log(`${i} jobs accepted, then: ${error.message}`);
      writeFileSync('accepted', String(i));
      return /OOM .*database-limit/.test(error.message);
    }
  }
  return false;
}

async function drain() {
  const accepted = Number(readFileSync('accepted', 'utf8')), done = new Set();
  new Worker('full', async job => void done.add(job.data.i), { connection, concurrency: 10 });
  for (const end = Date.now() + LIMIT_MS; done.size < accepted && Date.now() < end;)
    await new Promise(resolve => setTimeout(resolve, 100));
  console.log(`${done.size} of ${accepted} accepted jobs done`);
  return done.size === accepted;
}

process.exit(await (process.argv[3] === 'fill' ? fill() : drain()) ? 0 : 1);
