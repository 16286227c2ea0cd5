/* page.js - draws what /status tells, each second. Whatever comes from clients (keys, arguments,
 * names) goes into the page as text, never as markup. */

import {bytes, count, duration, fill, micros, moment, perSecond, setText, share, tellAlarms,
    tellState, tellTitle, update, watch} from './parts.js';

const SECONDS = 600; // that are kept
const SPANS = [60, 120, 300, SECONDS]; // that a chart may show: the first that has room for all
const RATE_S = 5; // calls of a command are averaged over so many seconds
const HITS_S = 30; // the hit ratio is that of so many seconds: rare reads make a line, too
const WAITS_SHOWN = 3; // a chart has so many colours
const SVG = 'http://www.w3.org/2000/svg';

/* ---- charts ---- */

/* lines: what of a sample is drawn; null where there is nothing to tell. most: the top, where it is
 * always the same. log: one slow second must not flatten all others. numbers: like lines, but
 * not drawn. note: a sentence after them. place: the element that holds the chart, if that is not
 * the one of all others. wide: it has a row for itself. */
const waitChart = {title: 'Waits', show: perSecond((v) => micros(v * 1e6)), wide: true, lines: []};
const charts = [
    {title: 'Restarts of processes', show: count, place: 'lead', lines: [
        ['since the start', (s) => s.restarts]]},
    {title: 'Operations', show: perSecond(count), lines: [['', (s) => s.operations]]},
    {title: 'Errors', show: perSecond(count), lines: [
        ['errors', (s) => s.errors], ['writes refused', (s) => s.refused]]},
    {title: 'Latency', show: micros, log: true, lines: [
        ['p99', (s) => s.most_us ? s.p99_us : null],
        ['p50', (s) => s.most_us ? s.p50_us : null],
        ['slowest', (s) => s.most_us ? s.most_us : null]]},
    {title: 'Memory', show: bytes, lines: [
        ['used', (s) => s.memory], ['limit', (s) => s.maxmemory]],
    numbers: [['resident, with processes and buffers', (s) => s.resident],
        ['fragmentation', (s) => s.active - s.allocated],
        ['ready for new data', (s) => Math.max(0, s.reserved - s.active)],
        ['processes and tables', (s) => s.resident - s.reserved]]},
    {title: 'Hit ratio', show: share, most: 1, lines: [
        ['of reads in the last ' + HITS_S + ' s', (s) => s.hit_ratio]]},
    {title: 'Clients', show: count, lines: [
        ['connected', (s) => s.clients], ['blocked', (s) => s.blocked]]},
    {title: 'CPU', show: (v) => v.toFixed(2) + ' cores', lines: [
        ['', (s) => s.user + s.system]]},
    {title: 'Network', show: perSecond(bytes), lines: [
        ['in', (s) => s.received], ['out', (s) => s.sent]]},
    {title: 'Expired and evicted', show: perSecond(count), lines: [
        ['expired', (s) => s.expired], ['evicted', (s) => s.evicted]]},
    waitChart,
];

let samples = []; // the last is the newest
let span = SPANS[0]; // seconds that the charts show
let pointed = null; // seconds before now that the pointer is at; null: it is nowhere

function makeChart(chart) {
    const card = document.getElementById('chart').content.cloneNode(true).firstElementChild;
    card.querySelector('h2').textContent = chart.title;
    chart.svg = card.querySelector('svg');
    chart.svg.setAttribute('aria-label', chart.title + ', the last minutes');
    chart.now = card.querySelector('.now');
    chart.card = card;
    card.classList.toggle('wide', Boolean(chart.wide));
    chart.height = 0;
    chart.from = card.querySelector('.from');
    chart.half = card.querySelector('.half');
    chart.top = card.querySelector('.top');
    chart.cursor = card.querySelector('.cursor');
    chart.svg.addEventListener('pointermove', (event) => {
        const box = chart.svg.getBoundingClientRect();
        const at = (box.right - event.clientX) / box.width * (span - 1);
        pointed = Math.min(Math.max(Math.round(at), 0), span - 1);
        charts.forEach(tellNumbers);
    });
    chart.svg.addEventListener('pointerleave', () => {
        pointed = null;
        charts.forEach(tellNumbers);
    });
    document.getElementById(chart.place || 'charts').append(card);
}

/* The numbers of now, or of where the pointer is, in all charts; then it says of when. */
function tellNumbers(chart) {
    chart.card.classList.toggle('past', pointed !== null);
    chart.top.textContent = pointed === null
        ? 'up to ' + chart.show(chart.height) + (chart.log ? ', log scale' : '')
        : (pointed ? duration(pointed) + ' ago, ' : 'now, ') + moment(Date.now() / 1000 - pointed);
    const sample = samples[samples.length - 1 - (pointed || 0)];
    const all = chart.lines.concat(chart.numbers || []);
    const parts = all.map(([label, read], i) => {
        const value = sample ? read(sample) : null;
        const number = document.createElement('b');
        const part = document.createElement('span');
        number.textContent = value === null ? '–' : chart.show(value);
        part.className = i < chart.lines.length ? '' : 'aside';
        part.append(number, label && ' ' + label);
        return part;
    });
    if (chart.note)
        parts.push(Object.assign(document.createElement('span'),
            {className: 'aside', textContent: chart.note}));
    update(chart.now, parts);
    chart.cursor.style.visibility = pointed === null ? 'hidden' : 'visible';
    chart.cursor.setAttribute('x1', span - 1 - (pointed || 0));
    chart.cursor.setAttribute('x2', span - 1 - (pointed || 0));
}

/* Stretches between which there is nothing, as points of the drawing. */
function stretches(chart, read, most) {
    const all = [[]];
    const height = (v) => chart.log ? Math.log(1 + v) / Math.log(1 + most) : v / most;
    samples.forEach((sample, i) => {
        const value = read(sample);
        if (value !== null)
            all[all.length - 1].push([span - samples.length + i, 98 - 92 * height(value)]);
        else if (all[all.length - 1].length)
            all.push([]);
    });
    return all.filter((points) => points.length);
}

function shape(name, kind, points) {
    const s = document.createElementNS(SVG, name);
    s.setAttribute('class', kind);
    s.setAttribute('points', points.map(([x, y]) => x + ',' + y.toFixed(1)).join(' '));
    return s;
}

function drawChart(chart) {
    const values = chart.lines.flatMap(([, read]) => samples.map(read));
    const most = chart.most || Math.max(...values, 0) || 1;
    const shapes = chart.lines.flatMap(([, read], i) =>
        stretches(chart, read, most).flatMap((points) => {
            const [first, last] = [points[0], points[points.length - 1]];
            const line = points.length > 1 ? shape('polyline', 'line' + i, points)
                : shape('polyline', 'dot line' + i, [first, first]);
            const area = [[first[0], 98], ...points, [last[0], 98]];
            return i ? [line] : [shape('polygon', 'area', area), line];
        }));
    chart.svg.setAttribute('viewBox', '0 0 ' + (span - 1) + ' 100');
    chart.svg.replaceChildren(...shapes, chart.cursor);
    chart.height = most;
    chart.from.textContent = duration(span) + ' ago';
    chart.half.textContent = duration(span / 2);
    tellNumbers(chart);
}

let waitSentences = {}; // by the name of the wait event

/* The chart shows the events for which requests have waited longest, and explains the first. */
function chooseWaits() {
    const total = (name) => samples.reduce((sum, s) => sum + s['wait_' + name], 0);
    const names = Object.keys(waitSentences).map((name) => [name, total(name)])
        .filter(([, seconds]) => seconds > 0).sort((a, b) => b[1] - a[1])
        .slice(0, WAITS_SHOWN).map(([name]) => name);
    waitChart.lines = names.length ? names.map((name) => [name, (s) => s['wait_' + name]])
        : [['', () => 0]];
    waitChart.note = names.length ? names[0] + ': ' + waitSentences[names[0]]
        : 'The server has held no request.';
}

/* ---- tables ---- */

let earlier = []; // calls of each command, as the last answers told them

function commandRows(commands) {
    const now = {at: performance.now(), calls: new Map(commands.map((c) => [c.name, c.calls]))};
    earlier = [...earlier, now].slice(-RATE_S - 1);
    const [before] = earlier;
    const rate = (c) => {
        const calls = Math.max(c.calls - (before.calls.get(c.name) || 0), 0);
        return before === now ? 0 : 1000 * calls / (now.at - before.at);
    };
    const slowest = commands.reduce((a, b) => b.most_us > a.most_us ? b : a, {most_us: 0});
    return commands.map((c) => ({...c, rate: rate(c)}))
        .sort((a, b) => b.rate - a.rate || b.calls - a.calls)
        .filter((c, i) => i < 9 || c.name === slowest.name).slice(0, 10)
        .map((c) => [{word: c.name}, count(c.rate), count(c.calls), count(c.failed),
            micros(c.us / Math.max(c.calls, 1)), micros(c.p99_us), micros(c.most_us)]);
}

/* What would be lost with the machine, for each of the two kinds of files. */
function diskRows(disk) {
    const age = duration(Math.max(Date.now() / 1000 - disk.saved_s, 0));
    const changes = disk.changes ? ', ' + count(disk.changes) + ' changes since' : '';
    const saved = disk.saves ? 'saved ' + age + ' ago' : 'none since the start ' + age + ' ago';
    const snapshot = (disk.save_runs ? 'being written; ' : '') +
        (disk.save_well ? saved : 'the last one failed') + changes;
    const waiting = disk.log_waiting ? count(disk.log_waiting) + ' changes to write, ' : '';
    const off = disk.log_paused ? 'paused' : 'off';
    const log = !disk.log ? off : !disk.log_well ? 'cannot be written'
        : waiting + (disk.log_late_s ? disk.log_late_s.toFixed(1) + ' s behind' : 'up to date');
    return [[{word: 'snapshot'}, {note: snapshot}], [{word: 'append-only file'}, {note: log}]];
}

/* Compressed values stay so when the setting is switched off. */
function drawCompression(c) {
    const saved = Math.max(c.plain_bytes - c.memory_bytes, 0);
    const sizes = ' (' + bytes(c.plain_bytes) + ' stored in ' + bytes(c.memory_bytes) + ')';
    const when = c.after_s ? 'for values idle for ' + duration(c.after_s) : 'for all values';
    document.getElementById('compressing').hidden = !c.on && !c.values;
    fill('compression', [
        ['setting', c.on ? 'on, ' + when : 'off'],
        ['memory saved', c.values ? bytes(saved) + sizes : 'none yet'],
        ['values', count(c.values) + ' compressed, ' + count(c.incompressible) + ' did not shrink'],
        ['dictionaries', count(c.dictionaries)],
        ['since the start', count(c.warmed) + ' values made plain by reads, ' +
            count(c.write_waits) + ' writes waited'],
    ].map(([word, note]) => [{word}, {note}]), '');
}

function drawFallbacks(fallbacks) {
    const element = (tag, className, textContent) =>
        Object.assign(document.createElement(tag), {className, textContent});
    const isUnshared = fallbacks.some((f) => f.name === 'shared_descriptors');
    document.getElementById('unshared').hidden = !isUnshared;
    document.getElementById('takeover').hidden = isUnshared;
    document.getElementById('lacking').hidden = !fallbacks.length;
    update(document.getElementById('fallbacks'), fallbacks.flatMap((f) => [
        element('dt', f.warns ? 'warns' : '', f.name + (f.warns ? ' (warning)' : '')),
        element('dd', '', f.effect + ' (' + f.cause + ')'),
        element('dd', 'none', 'Remedy: ' + f.remedy),
    ]));
}

/* A feature that is off has no row. */
function drawBudget({limit, items}) {
    const rows = items.filter((i) => i.bytes > 0).concat({title: 'limit', bytes: limit});
    fill('budget', rows.map((i) => [{note: i.title}, bytes(i.bytes), share(i.bytes / limit)]), '');
}

/* An argument with blanks in it is told from two. */
const quoted = (arg) => /^[^\s"]+$/.test(arg) ? arg : '"' + arg.replace(/"/g, '\\"') + '"';

/* These figures come from a scan of all keys, so each table says how old they may be. */
function drawScan({big, databases}) {
    const none = databases.some((d) => d.keys) ? 'scanning keys' : 'no keys';
    const age = big.complete ? 'as scanned in the last ' + duration(big.age_s)
        : 'incomplete: the first scan is still running';
    setText('big-age', age);
    setText('prefixes-age', age);
    setText('databases-age', databases.every((d) => d.policy) ? '' : 'memory ' + age);
    fill('big', big.keys.map((k) =>
        [k.db, {texts: [k.key]}, {word: k.type}, bytes(k.bytes)]), none);
    fill('prefixes', big.prefixes.map((p) => [
        p.prefix === null ? {word: 'all others'} : p.prefix ? {texts: [p.prefix]}
            : {word: 'without a prefix'}, count(p.keys), bytes(p.bytes)]), none);
    fill('databases', databases.map((d) => [d.db, count(d.keys), count(d.expiring),
        d.bytes || d.policy ? bytes(d.bytes) : '…']), 'no keys');
}

/* clients: null if the reader may not see them. */
function drawClients(clients) {
    const isConnected = samples.length && samples[samples.length - 1].clients;
    fill('clients', (clients || []).map((c) => [bytes(c.bytes), {word: c.client},
        {texts: [c.name, c.user, c.library].filter((text) => text)},
        {word: c.command === 'NULL' ? 'none yet' : c.command}, c.db]),
    !clients ? 'hidden: this user may not run CLIENT LIST'
        : isConnected ? 'scanning clients' : 'none');
}

function drawTables(answer) {
    drawScan(answer);
    fill('commands', commandRows(answer.commands), 'none yet');
    fill('hot', answer.hot.map((k) => [k.db, {texts: [k.key]}, count(k.rate)]),
        'no hot keys');
    fill('slow', answer.slow.map((s) => [moment(s.time_s), micros(s.us),
        {texts: s.args.map(quoted).concat(s.more ? '…' : [])}, {word: s.client}]),
    'nothing took longer than slowlog-log-slower-than');
    drawClients(answer.clients);
    fill('errors', answer.errors.sort((a, b) => b.count - a.count).slice(0, 10)
        .map((e) => [{texts: [e.code]}, count(e.count)]), 'none');
    drawBudget(answer.budget);
    fill('disk', diskRows(answer.disk), '');
    fill('links', answer.links.map((l) => [{word: l.kind === 'master' ? 'primary' : l.kind},
        {texts: [l.host + ':' + l.port]}, {note: l.state},
        l.behind === null ? '–' : bytes(l.behind)]), 'no replicas');
    const counted = answer.databases.filter((d) => d.policy);
    document.getElementById('limited').hidden = !counted.length;
    fill('limits', counted.map((d) => [d.db, {word: d.policy}, bytes(d.bytes),
        d.limit ? bytes(d.limit) : 'none', count(d.evicted), count(d.refused)]), '');
    const more = answer.indexes.count - answer.indexes.listed.length;
    fill('indexes', answer.indexes.listed.map((x) => [{texts: [x.name]}, x.db,
        count(x.documents), count(x.failures), bytes(x.bytes), Math.floor(100 * x.built) + ' %'])
        .concat(more ? [[{word: count(more) + ' more'}, '', '', '', '', '']] : []), 'no indexes');
}

function drawProcesses(processes) {
    update(document.getElementById('processes'), processes.map((p) => {
        const tile = document.createElement('li');
        const name = document.createElement('b');
        const restarts = p.restarts === 1 ? '1 restart' : count(p.restarts) + ' restarts';
        const state = !p.up ? 'starting' : p.silent ? 'does not respond' : 'up';
        tile.key = String(p.slot);
        name.textContent = p.offload ? 'offload worker'
            : p.process === 'worker' ? 'worker ' + p.slot : p.process;
        tile.className = !p.up || p.silent ? 'down' : p.restarts ? 'restarted' : '';
        tile.append(name, state + (p.restarts ? ', ' + restarts : ''));
        if (p.up && !p.silent && 'load' in p)
            tile.append(document.createElement('br'), 'load ' + Math.round(100 * p.load) + ' %',
                document.createElement('br'),
                p.clients === 1 ? '1 client' : count(p.clients) + ' clients');
        if (p.up)
            tile.append(document.createElement('br'), 'pid ' + p.pid);
        return tile;
    }));
}

/* ---- all ---- */

function takeHistory(history) {
    samples = samples.concat(history.samples.map((sample) =>
        Object.fromEntries(sample.map((value, i) => [history.names[i], value])))).slice(-SECONDS);
    samples.forEach((sample, i) => {
        const sum = (name) => samples.slice(Math.max(i - HITS_S + 1, 0), i + 1)
            .reduce((all, s) => all + s[name], 0);
        if (!('hit_ratio' in sample))
            sample.hit_ratio = sum('hits') + sum('misses')
                ? sum('hits') / (sum('hits') + sum('misses')) : null;
    });
}

let next = 0; // number of the first sample that is not here yet
let begun = 0; // when the exporter began that numbers them

function draw(answer) {
    const server = answer.server;
    if (answer.history.begun !== begun) // another exporter, which has told all that it knows
        samples = [];
    ({begun, next} = answer.history);
    takeHistory(answer.history);
    waitSentences = answer.history.waits || waitSentences;
    chooseWaits();
    span = SPANS.find((seconds) => seconds >= samples.length);
    const isWell = server.ready && !answer.refuses;
    tellState(server.headline + (server.why ? ': ' + server.why : ''), isWell);
    setText('about', server.role + ', version ' + server.version +
        ', port ' + server.port + ', up ' + duration(server.uptime_s) +
        (server.limit === server.maxmemory ? ', maxmemory ' + bytes(server.limit)
            : ', limit ' + bytes(server.limit) + ' in a region of ' + bytes(server.region)) +
        ', policy ' + server.policy);
    tellTitle(isWell && !answer.alarms.length, 'kv-stash ' + location.hostname + ':' + server.port);
    tellAlarms(answer.alarms);
    drawProcesses(answer.processes);
    charts.forEach(drawChart);
    drawTables(answer);
    drawCompression(answer.compression);
    drawFallbacks(answer.fallbacks || []);
}

charts.forEach(makeChart);
watch(() => 'status?begun=' + begun + '&from=' + next, draw);
