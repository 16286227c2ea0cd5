// Sets KEY to 1, 2, 3 ... at the primary that sentinels name: node_redis.mjs KEY SENTINEL-PORT ...
import { setTimeout as sleep } from 'node:timers/promises';
import { createSentinel } from 'redis';

const [key, ...ports] = process.argv.slice(2);
const sentinelRootNodes = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const primary = createSentinel({ name: 'm', sentinelRootNodes });
primary.on('error', () => {});
await primary.connect();
for (let n = 1; ; n++) {
  await primary.set(key, String(n)).catch(() => {});
  await sleep(10);
}
