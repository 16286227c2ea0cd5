// Sets KEY to 1, 2, 3 ... at the primary that sentinels name: ioredis.mjs KEY SENTINEL-PORT ...
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';

const [key, ...ports] = process.argv.slice(2);
const sentinels = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const primary = new Redis({ sentinels, name: 'm' });
primary.on('error', () => {});
for (let n = 1; ; n++) {
  await primary.set(key, n).catch(() => {});
  await sleep(10);
}
