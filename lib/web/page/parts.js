/* parts.js - what the scripts of all pages share: numbers and tables as people read them, and the
 * loop that asks. What others have written (keys, names, hosts) goes into a page as text, never as
 * markup. */

const LATE_MS = 1500; // after that the page asks why no answer comes
const PATIENCE_MS = 2000; // for that question
const BODY_MS = 10000; // for the rest of an answer that has begun
const UNAUTHORIZED = 401;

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

/* ---- changes of the page ---- */

/* Makes a node of the page equal to a new one, and touches only what differs. */
function patch(node, fresh) {
    if (node.isEqualNode(fresh))
        return node;
    if (node.nodeType === Node.TEXT_NODE)
        return Object.assign(node, {data: fresh.data});
    for (const name of new Set([...node.getAttributeNames(), ...fresh.getAttributeNames()])) {
        if (name === 'style') // the page's security policy forbids the attribute
            node.style.cssText = fresh.style.cssText;
        else if (!fresh.hasAttribute(name))
            node.removeAttribute(name);
        else if (node.getAttribute(name) !== fresh.getAttribute(name))
            node.setAttribute(name, fresh.getAttribute(name));
    }
    update(node, [...fresh.childNodes]);
    return node;
}

/* Gives the parent these children, but keeps the nodes that it has for them: so a selection stays,
 * and a screen reader repeats nothing. Nodes match by their property `key`, else by their order. */
function update(parent, children) {
    const keyOf = (node) => node.nodeName + (node.key || '');
    const unused = [...parent.childNodes];
    const wanted = children.map((fresh) => {
        const i = unused.findIndex((node) => keyOf(node) === keyOf(fresh));
        return i < 0 ? fresh : patch(unused.splice(i, 1)[0], fresh);
    });
    unused.forEach((node) => node.remove());
    let next = parent.firstChild;
    for (const node of wanted) {
        // A node that moves loses its selection, so the others move around that one.
        if (node === next || node.contains(getSelection().anchorNode))
            next = node.nextSibling;
        else
            parent.insertBefore(node, next);
    }
}

function setText(id, text) {
    update(document.getElementById(id), [new Text(text)]);
}

/* ---- tables ---- */

/* Texts beside each other, none of which turns the direction of the next. */
function isolated(texts) {
    return texts.flatMap((text, i) => {
        const part = document.createElement('bdi');
        part.dir = 'ltr'; // keys are read as they are typed
        part.textContent = text || '(empty)';
        if (!/^\S(.*\S)?$/s.test(text))
            part.className = text ? 'padded' : 'none';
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
        line.key = JSON.stringify(cells.map((cell, i) => cell.texts || (i ? '' : cell.word)));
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
    update(body, lines);
}

/* ---- the head of a page ---- */

function tellAlarms(alarms) {
    const list = document.getElementById('alarms');
    for (const line of list.children) // the first ones have come with the page
        line.key = line.textContent;
    update(list, alarms.map((text) =>
        Object.assign(document.createElement('li'), {key: text, textContent: text})));
}

function tellState(text, isGood) {
    setText('state', text);
    document.getElementById('state').classList.toggle('good', isGood);
}

/* The tab's title gets a mark while something is wrong. */
function tellTitle(isGood, title = document.title.replace('(!) ', '')) {
    const marked = (isGood ? '' : '(!) ') + title;
    if (document.title !== marked)
        document.title = marked;
}

/* All that the page shows is from an earlier answer. */
function tellFailure(text) {
    tellState(text, false);
    tellTitle(false);
    document.body.className = 'stale';
}

/* ---- the loop ---- */

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/* Without credentials the browser shows no dialog for a login. */
function ask(path, credentials, signal) {
    const here = location.origin + location.pathname; // no name and password, which fetch refuses
    return fetch(new URL(path, here), {cache: 'no-store', credentials, signal});
}

/* A request waits while the browser shows its dialog, and an abort would close that. So a late
 * request gets no time limit as long as the server answers another one with 401. */
async function awaitReply(pending, path) {
    for (;;) {
        const reply = await Promise.race([pending, sleep(LATE_MS)]);
        if (reply)
            return reply;
        const other = ask(path, 'omit', AbortSignal.timeout(PATIENCE_MS))
            .then((r) => r.status === UNAUTHORIZED ? null : r);
        const first = await Promise.race([pending, other]);
        if (first)
            return first;
        tellFailure('login required: enter the name and password of a user');
    }
}

/* reader.hasDeclined: the reader has closed the dialog without a login, so it must not return. */
async function refresh(path, draw, reader) {
    const request = new AbortController();
    let answer;
    try {
        const credentials = reader.hasDeclined ? 'omit' : 'same-origin';
        const reply = await awaitReply(ask(path, credentials, request.signal), path);
        Object.assign(reader, {hasDeclined: reply.status === UNAUTHORIZED});
        if (reply.status === UNAUTHORIZED)
            return tellFailure('login required: reload the page to log in');
        const text = await Promise.race([reply.text(), sleep(BODY_MS)]);
        if (!reply.ok)
            return tellFailure('no status: ' + text);
        answer = JSON.parse(text);
    } catch (error) {
        return tellFailure('no answer from ' + location.host +
            ': it has stopped, or cannot be reached');
    } finally {
        request.abort();
    }
    document.body.className = '';
    return draw(answer);
}

/* Draws what is answered there, each second while somebody looks. path: a function, as the question
 * may change. */
function watch(path, draw) {
    const reader = {hasDeclined: false};
    async function go() {
        try {
            if (!document.hidden)
                await refresh(path(), draw, reader);
        } catch (error) {
            tellFailure('the page cannot draw the status: reload it (' + error.message + ')');
        }
        setTimeout(go, 1000);
    }
    go();
}

export {bytes, count, duration, fill, isolated, micros, moment, perSecond, setText, share,
    tellAlarms, tellState, tellTitle, update, watch};
