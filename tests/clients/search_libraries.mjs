// search_libraries.mjs PORT - each library searches right after it has written, without a pause.
import assert from 'node:assert/strict';
import {RedisSaver} from '@langchain/langgraph-checkpoint-redis';
import {RedisStore} from '@langchain/langgraph-checkpoint-redis/store';
import {createClient} from 'redis';
import {Repository, Schema} from 'redis-om';

const client = createClient({url: 'redis://127.0.0.1:' + process.argv[2]});

async function catalogue() {
    const items = new Repository(new Schema('item', {
        name: {type: 'text'},
        kinds: {type: 'string[]'},
        price: {type: 'number', sortable: true},
    }), client);
    await items.createIndex();
    await items.save('a', {name: 'Baked fig jam', kinds: ['spread', 'sweet'], price: 4.5});
    await items.save('b', {name: 'Dried figs', kinds: ['sweet'], price: 3});
    await items.save('c', {name: 'Fig mustard', kinds: ['spread'], price: 6});
    const found = await items.search().where('name').matches('fig')
        .and('kinds').contains('sweet').sortAscending('price').return.all();
    assert.deepEqual(found.map((item) => item.price), [3, 4.5]);
    await items.remove('b');
    assert.equal(await items.search().where('price').lt(5).return.count(), 1);
}

async function checkpoints() {
    const saver = new RedisSaver(client);
    const thread = {configurable: {thread_id: 'ann-1', checkpoint_ns: ''}};
    for (const step of [1, 2, 3]) {
        const checkpoint = {v: 4, id: 'c' + step, ts: new Date(step * 1000).toISOString(),
            channel_values: {step}, channel_versions: {step}, versions_seen: {}};
        await saver.put(thread, checkpoint, {source: 'loop', step, parents: {}}, {step});
    }
    const ids = [];
    for await (const saved of saver.list(thread, {filter: {step: 2}}))
        ids.push(saved.checkpoint.id);
    assert.deepEqual(ids, ['c2']);
}

async function memories() {
    const vectorOf = (text) => text.includes('plum') ? [1, 0] : [0, 1];
    const embed = {
        embedDocuments: async (texts) => texts.map(vectorOf),
        embedQuery: async (text) => vectorOf(text),
    };
    const store = new RedisStore(client, {index: {dims: 2, embed, fields: ['text']}});
    await store.setup();
    await store.put(['ann', 'notes'], 'roof', {text: 'Mend the roof'});
    await store.put(['ann', 'notes'], 'fruit', {text: 'Pick the plums'});
    const found = await store.search(['ann'], {query: 'plum jam', limit: 1});
    assert.deepEqual(found.map((item) => item.key), ['fruit']);
}

await client.connect();
for (const use of [catalogue, checkpoints, memories]) {
    await use();
    console.log(use.name + ': right');
}
await client.quit();
