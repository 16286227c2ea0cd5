// bullmq_restarts.mjs PORT - the client of bullmq_restarts, with BullMQ's default options. Adds and
// processes jobs until its standard input ends. Exits with 0 if the server still has every job that
// it acknowledged, and every completion.
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const PRODUCERS = 4, PAUSE_MS = 5;
const connection = { host: '127.0.0.1', port: Number(process.argv[2]) };
const added = [], completed = [];
let running = true, next = 0;
process.stdin.on('end', () => { running = false; }).resume();

// Both report each lost connection as an error, and connect again by themselves.
const queue = new Queue('jobs', { connection }).on('error', () => {});
new Worker('jobs', async () => {}, { connection })
  .on('error', () => {})
  .on('completed', job => completed.push(job.data.number));

async function produce() {
  while (running) {
    const number = next++;
    await queue.add('job', { number }).then(() => added.push(number), () => {});
    await sleep(PAUSE_MS);
  }
}
await Promise.all(Array.from({ length: PRODUCERS }, produce));

// Jobs are known by their data: a server that has lost a job gives its id to another one.
async function missing(numbers, states) {
  const found = new Set((await queue.getJobs(states)).map(job => job.data.number));
  return numbers.filter(number => !found.has(number)).length;
}
const lost = await missing(added, ['waiting', 'active', 'completed', 'failed']);
const undone = await missing([...completed], ['completed']);
console.log(`${added.length} jobs acknowledged, ${lost} lost; ` +
  `${completed.length} completions acknowledged, ${undone} lost`);
process.exit(lost + undone === 0 ? 0 : 1);
