// node.cjs NAME - the loads of ../applications.py that run on Node.js.
//
// For each line "PORT UNITS" of its input it does that work and prints the latencies.
// A load connects, and returns its senders: functions that each do one unit. A load with consumers
// also says how often these call consumed() for each unit.
"use strict";
const assert = require("assert");
const { EventEmitter, once } = require("events");
const net = require("net");
const readline = require("readline");
const Redis = require("ioredis");

const progress = new EventEmitter();
let address;
let started = 0;
let outstanding = 0;

function consumed(count = 1) {
    outstanding -= count;
    if (outstanding === 0) progress.emit("drained");
}

function job(number) {
    return { number, customer: `customer-${number}`, body: "j".repeat(200) };
}

async function connect(count) {
    const connections = [];
    while (connections.length < count) {
        connections.push(new Redis(address));
        await once(connections.at(-1), "ready");
    }
    return connections;
}

async function forever(step) {
    for (;;) await step();
}

async function bullmq(queues) {
    const { Queue, Worker } = require("bullmq");
    const senders = [];
    for (let i = 0; i < 8; i++) {
        const queue = new Queue(`jobs-${i % queues}`, { connection: address });
        const options = { connection: address, concurrency: 8 };
        const worker = new Worker(queue.name, async () => "ok", options);
        worker.on("completed", () => consumed());
        await queue.waitUntilReady();
        await worker.waitUntilReady();
        senders.push(n => queue.add("job", job(n), { removeOnComplete: 1000 }));
    }
    return { senders, deliveries: 1 };
}

async function bull() {
    const Queue = require("bull");
    const senders = [];
    for (let i = 0; i < 4; i++) {
        const queue = new Queue("jobs", { redis: address });
        queue.on("completed", () => consumed());
        queue.process(8, async () => "ok");
        await queue.isReady();
        senders.push(n => queue.add(job(n), { removeOnComplete: true }));
    }
    return { senders, deliveries: 1 };
}

async function listQueue() {
    for (const c of await connect(25)) {
        forever(() => c.brpop("high", "normal", "low", 0).then(() => consumed()));
    }
    const push = c => n =>
        c.multi().sadd("lists", "normal").lpush("normal", JSON.stringify(job(n))).exec();
    return { senders: (await connect(8)).map(push), deliveries: 1 };
}

async function streamGroup() {
    const readers = await connect(16);
    await readers[0].xgroup("CREATE", "log", "readers", 0, "MKSTREAM");
    for (const [name, c] of readers.entries()) {
        forever(async () => {
            const [[, entries]] = await c.xreadgroup(
                "GROUP", "readers", name, "COUNT", 10, "BLOCK", 0, "STREAMS", "log", ">");
            consumed(await c.xack("log", "readers", entries.map(([id]) => id)));
        });
    }
    const add = c => n => c.xadd("log", "MAXLEN", "~", 100000, "*", "job", JSON.stringify(job(n)));
    return { senders: (await connect(8)).map(add), deliveries: 1 };
}

async function chat() {
    for (const c of await connect(10)) await c.on("message", () => consumed()).subscribe("chat:a");
    for (const c of await connect(10)) await c.on("pmessage", () => consumed()).psubscribe("chat*");
    const publish = c => n => c.publish("chat:a", JSON.stringify(job(n)));
    return { senders: (await connect(8)).map(publish), deliveries: 20 };
}

async function rateLimiter() {
    const { RateLimiterRedis } = require("rate-limiter-flexible");
    const limit = c => {
        const limiter = new RateLimiterRedis({ storeClient: c, points: 1e9, duration: 60 });
        return n => limiter.consume(`customer-${n % 5000}`);
    };
    return { senders: (await connect(32)).map(limit) };
}

async function locks() {
    const Redlock = require("redlock");
    const lock = c => {
        const manager = new Redlock([c]);
        return n => manager.lock(`lock:${n}`, 10000).then(held => held.unlock());
    };
    return { senders: (await connect(32)).map(lock) };
}

async function pages() {
    const count = 2000;
    const html = Buffer.alloc(30000, "h");
    const visitors = await connect(32);
    await Promise.all(Array.from({ length: count }, (_, n) =>
        visitors[n % visitors.length].setex(`html:${n}`, 3600, html)));
    const visit = c => async n => {
        const key = `html:${n * 13 % count}`;
        if (n % 10 === 0) await c.setex(key, 3600, html);
        else assert.strictEqual((await c.getBuffer(key)).length, html.length);
    };
    return { senders: visitors.map(visit) };
}

// One caller waits for each reply. Its pool hands out the connections in turn.
async function oneCaller(poolSize) {
    const pool = await connect(poolSize);
    await pool[0].set("flag", "on");
    return { senders: [async n => assert.strictEqual(await pool[n % poolSize].get("flag"), "on")] };
}

// A web request that opens its own connection to read and renew a session.
async function webRequest(n) {
    const socket = net.connect(address);
    const key = `session:${n % 5000}`;
    for (const line of ["SELECT 1", `GET ${key}`, `SETEX ${key} 3600 ${"s".repeat(300)}`]) {
        socket.write(`${line}\r\n`);
        assert.doesNotMatch(String(await once(socket, "data")), /^-/);
    }
    await once(socket.end(), "close");
}

const LOADS = {
    "bullmq": () => bullmq(1),
    "bullmq-8-queues": () => bullmq(8),
    "list-queue": listQueue,
    "stream-group": streamGroup,
    "rate-limiter": rateLimiter,
    "connections": () => ({ senders: Array(16).fill(webRequest) }),
    "rotating-pool": () => oneCaller(24),
    "lone-caller": () => oneCaller(1),
    bull, chat, locks, pages,
};

async function work({ senders, deliveries = 0 }, units) {
    const latencies = [];
    const end = started + units;
    outstanding = units * deliveries;
    await Promise.all(senders.map(async send => {
        while (started < end) {
            const begun = performance.now();
            await send(started++);
            latencies.push(performance.now() - begun);
        }
    }));
    if (outstanding > 0) await once(progress, "drained");
    return latencies;
}

async function main() {
    const loads = {};
    for await (const line of readline.createInterface({ input: process.stdin })) {
        const [port, units] = line.split(" ").map(Number);
        address = { host: "127.0.0.1", port };
        loads[port] ??= await LOADS[process.argv[2]]();
        console.log(JSON.stringify(await work(loads[port], units)));
    }
    process.exit(0);
}

main();
