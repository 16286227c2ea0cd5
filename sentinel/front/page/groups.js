/* groups.js - draws what /status tells of groups, each second. Names and hosts go into the page as
 * text, never as markup. */

import {bytes, duration, fill, isolated, micros, moment, setText, tellAlarms, tellState, tellTitle,
    update, watch} from './parts.js';

const PAST_TOLD = 12;

const millis = (ms) => ms < 1000 ? ms + ' ms' : micros(1000 * ms);

/* An empty copy of the template's only element. */
const copy = (id) => document.getElementById(id).content.cloneNode(true).firstElementChild;

/* ---- servers ---- */

/* Why it is of no use; '': it is. */
function trouble(server) {
    if (server.fault || server.up)
        return server.fault || '';
    return server.silent_s ? 'has not answered for ' + duration(server.silent_s)
        : 'does not answer';
}

function leaderRole(server, group) {
    if (group.guard === 'leases')
        return server.lease_ms ? 'primary, with a lease of ' + millis(server.lease_ms)
            : 'primary, waiting for its lease';
    return 'primary';
}

function followerRole(server) {
    if (server.chosen)
        return 'being promoted';
    if (!server.linked)
        return 'not connected to its primary';
    return server.priority ? 'replica' : 'replica, never promoted';
}

function drawServer(server, role) {
    const fault = trouble(server);
    const box = copy('server');
    const waits = server.up && (server.chosen || (!server.leads && !server.linked));
    box.querySelector('.address').append(...isolated([server.address]));
    box.querySelector('.role').textContent = fault || role;
    box.classList.toggle('down', Boolean(fault));
    box.classList.toggle('waits', waits);
    return box;
}

function drawLease(box, server, group) {
    const [bar, left] = [document.createElement('div'), document.createElement('div')];
    bar.className = 'lease';
    left.style.width = Math.min(100 * server.lease_ms / group.lease_ms, 100) + '%';
    bar.append(left);
    box.append(bar);
}

function lag(server) {
    if (server.copies)
        return 'full sync';
    return server.behind === undefined || !server.up || !server.linked ? ''
        : bytes(server.behind) + ' behind';
}

function drawFollower(server) {
    const line = document.createElement('li');
    const label = document.createElement('span');
    label.className = 'lag';
    label.textContent = lag(server);
    line.key = server.address;
    line.classList.toggle('cut', !server.up || !server.linked);
    line.append(label, drawServer(server, followerRole(server)));
    return line;
}

/* ---- groups ---- */

const guards = {
    votes: 'the servers vote: no acknowledged write is lost',
    leases: 'leases: a replaced primary cannot serve clients',
    none: 'no leases, as with redis-sentinel',
};

function drawGroup(group) {
    const card = copy('group');
    const leader = drawServer(group.leader, leaderRole(group.leader, group));
    const untold = group.members - 1 - group.followers.length;
    card.key = group.name;
    if (group.outage && !trouble(group.leader)) {
        leader.classList.add('down');
        leader.querySelector('.role').textContent = group.outage;
    }
    if (group.leader.lease_ms !== undefined && group.leader.up)
        drawLease(leader, group.leader, group);
    card.querySelector('h2').append(...isolated([group.name]));
    card.querySelector('.top').textContent = group.step || guards[group.guard];
    card.querySelector('.tree').prepend(leader);
    card.querySelector('.followers').append(...group.followers.map(drawFollower));
    if (untold > 0)
        card.append('and ' + untold + ' more replicas');
    return card;
}

/* Groups in trouble come first, so the list has them even if it is cut. */
function headline({groups, watched}, ill) {
    if (!ill.length)
        return watched === 1 ? 'the group has a primary' : watched + ' groups, each has a primary';
    const first = ill[0].outage || 'a failover is running';
    if (watched === 1)
        return first;
    const least = ill.length === groups.length && watched > groups.length ? 'at least ' : '';
    return least + ill.length + ' of ' + watched + ' groups in trouble; ' + ill[0].name + ': ' +
        first;
}

function sentinelState(sentinel) {
    if (sentinel.own || sentinel.up)
        return sentinel.own ? 'this one' : 'up';
    if (sentinel.up === null)
        return 'unknown without etcd';
    return sentinel.silent_s ? 'silent for ' + duration(sentinel.silent_s) : 'silent';
}

/* ---- tables ---- */

function drawTables(answer) {
    const past = answer.past.sort((a, b) => b.at_ms - a.at_ms).slice(0, PAST_TOLD);
    fill('past', past.map((p) => [{word: moment(p.at_ms / 1000)}, {texts: [p.group]},
        {note: p.from === p.to ? p.to + ' again' : p.from + ' → ' + p.to}, {note: p.why},
        p.pause_ms === null ? '–' : millis(p.pause_ms)]), 'none yet');
    fill('sentinels', answer.sentinels.map((s) => [{texts: [s.address]},
        {word: sentinelState(s)}]), '');
    fill('engine', answer.engine.members.map((m) => [{texts: [m.url]},
        {word: !m.known ? 'checking' : !m.up ? 'does not answer' : m.leads ? 'primary' : 'up'},
        m.up && m.bytes ? bytes(m.bytes) : '–']), 'there is none yet');
}

function draw(answer) {
    const ill = answer.groups.filter((group) => group.outage || group.step);
    tellState(headline(answer, ill), !ill.length);
    setText('about', 'version ' + answer.version + ', port ' + answer.port + ', up ' +
        duration(answer.uptime_s));
    tellTitle(!answer.alarms.length && !ill.length,
        'kvstash-sentinel ' + location.hostname + ':' + answer.port);
    tellAlarms(answer.alarms);
    update(document.getElementById('groups'), answer.groups.map(drawGroup));
    drawTables(answer);
}

watch(() => 'status', draw);
