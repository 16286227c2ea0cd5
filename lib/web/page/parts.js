/* parts.js - what the scripts of all pages share: numbers and tables as people read them, and the
 * loop that asks. What others have written (keys, names, hosts) goes into a page as text, never as
 * markup. */

const PATIENCE_MS = 5000;

/* ---- numbers as people read them ---- */

function scaled(value, step, units) {
    let i = 0;
    while (value >= step && i < units.length - 1) {
        value /= step;
        i++;
    }
    const digits = value >= 100 || Number.isInteger(value) ? 0 : value >= 10 ? 1 : 2;
    return value.toFixed(digits) + units[i];
}

const count = (v) => scaled(v, 1000, ['', ' k', ' M', ' G', ' T']);
const bytes = (v) => scaled(v, 1024, [' B', ' KB', ' MB', ' GB', ' TB']);
const micros = (v) => scaled(v, 1000, [' µs', ' ms', ' s']);
const share = (v) => (100 * v).toFixed(1) + ' %';
const perSecond = (show) => (v) => show(v) + '/s';

/* The two largest units; one that is 0 is left out. */
function duration(seconds) {
    const parts = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']];
    const first = parts.findIndex(([size]) => seconds >= size);
    if (first < 0)
        return '0 s';
    return parts.slice(first, first + 2).map(([size, unit], i) =>
        [Math.floor(i ? seconds % parts[first][0] / size : seconds / size), unit])
        .filter(([n]) => n).map((part) => part.join(' ')).join(' ');
}

/* The time, and of another day the day. */
function moment(seconds) {
    const at = new Date(1000 * seconds);
    const two = (n) => String(n).padStart(2, '0');
    const time = [at.getHours(), at.getMinutes(), at.getSeconds()].map(two).join(':');
    const isToday = at.toDateString() === new Date().toDateString();
    return isToday ? time : two(at.getMonth() + 1) + '-' + two(at.getDate()) + ' ' + time;
}

/* ---- tables ---- */

/* Texts beside each other, none of which turns the direction of the next. */
function isolated(texts) {
    return texts.flatMap((text, i) => {
        const part = document.createElement('bdi');
        part.dir = 'ltr'; // keys are read as they are typed
        part.textContent = text;
        return i ? [' ', part] : [part];
    });
}

/* rows: lists of cells: a number's text, {word} or a longer {note} of the server's, or {texts} that
 * clients have written. */
function fill(id, rows, none) {
    const body = document.querySelector('#' + id + ' tbody');
    const heads = document.querySelectorAll('#' + id + ' th');
    const lines = rows.map((cells) => {
        const line = document.createElement('tr');
        cells.forEach((cell, i) => {
            const place = line.insertCell();
            const isNumber = typeof cell !== 'object';
            const plain = isNumber ? cell : cell.word || cell.note;
            place.append(...cell.texts ? isolated(cell.texts) : [plain]);
            place.className = isNumber ? 'number' : cell.texts ? 'text' : cell.word ? 'word' : '';
            heads[i].className = isNumber ? 'number' : '';
        });
        return line;
    });
    if (!lines.length) {
        const line = document.createElement('tr');
        const place = line.insertCell();
        place.colSpan = heads.length;
        place.className = 'none';
        place.textContent = none;
        lines.push(line);
    }
    body.replaceChildren(...lines);
}

/* ---- the head of a page ---- */

function tellAlarms(alarms) {
    document.getElementById('alarms').replaceChildren(...alarms.map((text) => {
        const line = document.createElement('li');
        line.textContent = text;
        return line;
    }));
}

function tellState(text, isGood) {
    const state = document.getElementById('state');
    state.textContent = text;
    state.classList.toggle('good', isGood);
}

/* ---- the loop ---- */

async function ask(path) {
    const here = location.origin + location.pathname; // no name and password, which fetch refuses
    const reply = await fetch(new URL(path, here), {signal: AbortSignal.timeout(PATIENCE_MS)});
    if (!reply.ok)
        throw new Error(await reply.text());
    return reply.json();
}

/* Draws what is answered there, each second while somebody looks. path: a function, as the question
 * may change. */
function watch(path, draw) {
    async function go() {
        if (!document.hidden) {
            try {
                draw(await ask(path()));
                document.querySelector('main').className = '';
            } catch (error) {
                tellState('no answer: ' + error.message, false);
                document.querySelector('main').className = 'stale';
            }
        }
        setTimeout(go, 1000);
    }
    go();
}

export {bytes, count, duration, fill, isolated, micros, moment, perSecond, share, tellAlarms,
    tellState, watch};
