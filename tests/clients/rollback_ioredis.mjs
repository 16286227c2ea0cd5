// rollback_ioredis.mjs PORT SCRIPT - the part of test_rollback_clients.py that uses ioredis.
import assert from 'node:assert/strict';
import Redis from 'ioredis';

const redis = new Redis({host: '127.0.0.1', port: Number(process.argv[2])});
redis.defineCommand('transfer', {numberOfKeys: 2, lua: process.argv[3]});
const id = await redis.client('ID');

await assert.rejects(redis.multi().decrby('ann', 30).incrby('bob', 30).exec(),
    /EXECABORT .* command 2 \(incrby\) failed: ERR value is not an integer/);
// ioredis sends the script's text only this once, and its turn never comes.
await assert.rejects(redis.multi().incr('bob').transfer('ann', 'bob').exec(), /command 1 \(incr\)/);
await assert.rejects(redis.multi().transfer('ann', 'bob').exec(),
    /command 1 \(evalsha\) failed: ERR value is not an integer/);
await assert.rejects(redis.transfer('ann', 'bob'), /not an integer/);
assert.deepEqual(await redis.mget('ann', 'bob'), ['100', 'closed']);

assert.deepEqual(await redis.multi().set('bob', 0).transfer('ann', 'bob').exec(),
    [[null, 'OK'], [null, 30]]);
assert.equal(await redis.transfer('ann', 'bob'), 60);
assert.equal(await redis.client('ID'), id);
redis.disconnect();
