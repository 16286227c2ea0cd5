// node-redis's side of cluster_search. Input: the queries in JSON, then "compare" or "fail" per line.
import assert from "node:assert";
import { createInterface } from "node:readline";
import { createClient, createCluster } from "redis";

const [single, root] = process.argv.slice(2).map((port) => ({ url: `redis://127.0.0.1:${port}` }));
const one = await createClient(single).connect();
const many = createCluster({ rootNodes: [root] }).on("error", () => {});
await many.connect();

async function throughModules(client) {
  let page = await client.ft.aggregateWithCursor("docs", "*", { LOAD: "@__key", COUNT: 20 });
  const rows = page.results;
  while (page.cursor) {
    page = await client.ft.cursorRead("docs", page.cursor);
    rows.push(...page.results);
  }
  return [rows, await client.ft.search("docs", "tea"), await client.ts.mRange("-", "+", "all=1")];
}

let compared, queries;
for await (const line of createInterface({ input: process.stdin })) {
  if (!queries) {
    [compared, queries] = JSON.parse(line);
  } else if (line === "fail") {
    await assert.rejects(many.ft.search("docs", "*", { TIMEOUT: 100 }));
    console.log("failed");
  } else {
    for (const query of queries) {
      const words = query.map((word) => (Array.isArray(word) ? Buffer.from(word) : word));
      const answer = (sent) => sent.then((r) => r.slice(0, compared[query[0]]), (e) => e.message);
      assert.deepStrictEqual(
        await answer(many.sendCommand(undefined, true, words)),
        await answer(one.sendCommand(words)),
      );
    }
    assert.deepStrictEqual(await throughModules(many), await throughModules(one));
    console.log("equal");
  }
}
process.exit(0);
