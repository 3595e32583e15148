// Draws GET /status once a second, and does nothing else. Every value comes from there; rates are differences between two
// answers. Text is written only where it has changed, so that a selection survives.

const period_ms = 1000;
const silence_ms = 3000;         // without an answer for so long: say so
const patience_ms = 15000;       // a node whose actors do not answer takes seconds to say that
const history_ms = 61_000;
const rate_over_ms = 5000;

const samples = [];              // {at, status}, oldest first
let answered_at = performance.now();
let failure = '';                // why the newest request brought nothing
let paused = false;
let silent = false, has_failed = false;  // whether the newest request has failed

const $ = (id) => document.getElementById(id);

// ---- values ------------------------------------------------------------------------------------------------------------

/** The value at a path such as 'replica.term'; undefined where a part did not answer. */
const get = (status, path) => path.split('.').reduce((from, key) => from?.[key], status);
const sum = (numbers) => Object.values(numbers ?? {}).reduce((all, one) => all + one, 0);

/** How much `value` has grown over the last `ms`; counters that began anew count as nothing. */
function growth(value, ms) {
  const last = samples.at(-1);
  const first = samples.find((one) => one.at >= last.at - ms) ?? last;
  const grown = (value(last.status) ?? 0) - (value(first.status) ?? 0);
  return {grown: Math.max(0, grown), seconds: (last.at - first.at) / 1000};
}
function rate(value) {
  const {grown, seconds} = growth(value, rate_over_ms + period_ms / 2);
  return seconds > 0 ? grown / seconds : 0;
}

/** Seconds within which 99 % stayed lately; undefined: there was nothing. */
function percentile(path) {
  const now = get(samples.at(-1).status, path);
  if (!now) return undefined;
  const grown = now.counts.map((_, i) => growth((status) => get(status, path)?.counts[i], history_ms).grown);
  const all = sum(grown);
  let seen = 0;
  const bucket = grown.findIndex((count) => (seen += count) >= 0.99 * all);
  return all > 0 ? now.bounds[bucket] ?? Infinity : undefined;
}

const plain = new Intl.NumberFormat('en');
const short = new Intl.NumberFormat('en', {notation: 'compact', maximumFractionDigits: 1});
function count(n) {
  return n === undefined || n === null ? '–' : n >= 100_000 ? short.format(n) : plain.format(Math.round(n));
}
const some = (n, what) => `${count(n)} ${what}${n === 1 ? '' : 's'}`;
const per_second = (n) => (n > 0 && n < 10 ? n.toFixed(1) : count(n));
function bytes(n) {
  if (n === undefined) return '–';
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const unit = n < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(n) / 10));
  const value = n / 2 ** (10 * unit);
  return `${value < 10 && unit > 0 ? value.toFixed(1) : Math.round(value)} ${units[unit]}`;
}
function span(seconds) {
  if (seconds < 1) return `${Math.round(seconds * 1000)} ms`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} days`;
}
function within(seconds) {
  if (seconds === undefined) return 'nothing lately';
  return seconds === Infinity ? '99 % above 10 s' : `99 % in ${seconds < 1 ? `${seconds * 1000} ms` : `${seconds} s`}`;
}

// ---- drawing -----------------------------------------------------------------------------------------------------------

function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}
function mark(element, name, value) {
  if (element.getAttribute(name) !== value) element.setAttribute(name, value);
}
function add(parent, tag, name = '') {
  const made = document.createElement(tag);
  if (name) made.className = name;
  return parent.appendChild(made);
}

/** One child of `parent` for each item, in order; a child stays as long as its key does. */
function keep(parent, items, tag, key_of, fill) {
  const old = new Map([...parent.children].map((child) => [child.dataset.key, child]));
  items.forEach((item, i) => {
    const key = key_of(item);
    let child = old.get(key);
    old.delete(key);
    if (!child) {
      child = document.createElement(tag);
      child.dataset.key = key;
    }
    if (parent.children[i] !== child) parent.insertBefore(child, parent.children[i] ?? null);
    fill(child, item);
  });
  for (const child of old.values()) child.remove();
}

/** Rows of a table. A cell is a text, or {text, state}. On small screens each names its column. */
function rows(body, items, key_of, cells_of, nothing) {
  const titles = [...body.parentElement.tHead.rows[0].cells].map((cell) => cell.textContent);
  body.parentElement.hidden = items.length === 0;
  const note = body.closest('section').querySelector('.empty') ?? add(body.closest('section'), 'p', 'note empty');
  note.hidden = items.length > 0;
  write(note, nothing);
  keep(body, items, 'tr', key_of, (row, item) => {
    cells_of(item).forEach((cell, i) => {
      const at = row.cells[i] ?? add(row, 'td');
      mark(at, 'data-title', titles[i]);
      mark(at, 'data-state', cell.state ?? '');
      write(at, cell.text ?? cell);
    });
  });
}

// ---- the path of a message ---------------------------------------------------------------------------------------------

const value_of = (path) => (status) => get(status, path);
const of_bots = (field) => (status) => sum((status.bots ?? []).map((bot) => bot[field]));

// `flow` is what the line shows; `figure` the large number, if it is not the flow in a second; `waits` the queue,
// which is worth a look above `usual`.
const stations = [
  {id: 'bridge', name: 'Bridge', flow: value_of('connections.packets_in'), unit: 'packets/s',
   about: (s) => some(get(s, 'connections.open'), 'connection'),
   waits: value_of('connections.strangers'), queue: 'logging in'},
  {id: 'session', name: 'Session', flow: value_of('connections.packets_in'), unit: 'clients',
   figure: (s) => count(get(s, 'sessions.attached')), about: (s) => `${count(get(s, 'sessions.parked'))} disconnected`,
   waits: value_of('sessions.verifications_waiting'), queue: 'to be verified'},
  {id: 'sender', name: 'Sender', flow: (s) => sum(get(s, 'senders.messages')), unit: 'messages/s',
   about: (s) => some(get(s, 'senders.running'), 'author'),
   waits: value_of('sessions.batches_waiting'), queue: 'queued'},
  {id: 'replica', name: 'Replica', flow: value_of('replica.answers'), unit: 'entries/s',
   about: () => within(percentile('replica.commit_seconds')),
   waits: value_of('replica.in_flight_entries'), queue: 'in flight'},
  {id: 'log', name: 'Log', flow: value_of('replica.last_index'), unit: 'entries',
   figure: (s) => count(get(s, 'replica.last_index')), about: (s) => `${bytes(get(s, 'replica.map_used_bytes'))} used`,
   waits: (s) => get(s, 'replica.last_index') - get(s, 'replica.applied_index'), queue: 'to be applied'},
  {id: 'fan-out', name: 'Fan-out', flow: value_of('fan-out.wakes'), unit: 'wake-ups/s',
   about: (s) => `${count(get(s, 'fan-out.followed'))} followed`,
   waits: (s) => get(s, 'fan-out.applied') - get(s, 'fan-out.cursor'), queue: 'to be read'},
  {id: 'delivery', name: 'Delivery', flow: value_of('sessions.delivered'), unit: 'messages/s',
   about: (s) => `${some(get(s, 'cursors.pending'), 'cursor')} to write`,
   waits: value_of('sessions.unacknowledged'), queue: 'in flight'},
  {id: 'bots', name: 'Bots', flow: of_bots('turns'), unit: 'turns/s',
   about: (s) => `${count(s.bots?.length)} deployed`, waits: of_bots('users_waiting'), queue: 'users waiting'},
  {id: 'sealer', name: 'Sealer', flow: value_of('seals.size'), unit: 'sealed',
   figure: (s) => count(get(s, 'seals.size')),
   about: (s) => (get(s, 'seals.age_s') === undefined ? 'no seal yet' : `${span(get(s, 'seals.age_s'))} ago`),
   waits: (s) => Math.round(get(s, 'seals.lag_s')), queue: 's behind', usual: 10},
];

const svg = 'http://www.w3.org/2000/svg';
function make_station(card) {
  add(card, 'h3');
  add(card, 'p', 'unit');
  add(card, 'p', 'figure');
  const line = card.appendChild(document.createElementNS(svg, 'svg'));
  line.setAttribute('viewBox', '0 0 60 20');
  line.setAttribute('preserveAspectRatio', 'none');
  line.setAttribute('aria-hidden', 'true');
  line.appendChild(document.createElementNS(svg, 'polyline'));
  add(card, 'p', 'about');
  add(card, 'p', 'queue');
}

/** The flow of the last minute, or of the time since the page was opened: a point for each answer. */
function curve(flow) {
  const points = [];
  const begin = samples[1]?.at;
  const whole = Math.max(1, samples.at(-1).at - begin);
  for (let i = 1; i < samples.length; ++i) {
    const seconds = (samples[i].at - samples[i - 1].at) / 1000;
    const grown = (flow(samples[i].status) ?? 0) - (flow(samples[i - 1].status) ?? 0);
    points.push([(60 * (samples[i].at - begin)) / whole, Math.max(0, grown / seconds)]);
  }
  const most = Math.max(1, ...points.map((point) => point[1]));
  return points.map(([x, y]) => `${x.toFixed(1)},${(19 - (18 * y) / most).toFixed(1)}`).join(' ');
}

function draw_path(status) {
  keep($('stations'), stations, 'li', (station) => station.id, (card, station) => {
    if (!card.firstChild) make_station(card);
    const [title, unit, figure, line, about, queue] = card.children;
    const flow = rate(station.flow);
    const waits = station.waits(status);
    write(title, station.name);
    write(unit, station.unit);
    write(figure, station.figure ? station.figure(status) : per_second(flow));
    mark(line.firstChild, 'points', curve(station.flow));
    write(about, station.about(status));
    write(queue, `${count(waits)} ${station.queue}`);
    mark(queue, 'data-state', waits > (station.usual ?? 0) ? 'busy' : '');
    mark(card, 'data-flow', flow > 0 ? 'yes' : 'no');
  });
}

// ---- everything else ---------------------------------------------------------------------------------------------------

function draw_head(status) {
  const role = get(status, 'replica.role') ?? 'unknown';
  write($('node'), status.node);
  document.title = `${status.problems.length > 0 ? '⚠ ' : ''}${status.node} · Signet`;
  const facts = [
    {text: role, state: role === 'leader' ? 'lead' : ''},
    {text: status.ready ? 'ready' : 'not ready', state: status.ready ? 'good' : 'bad'},
    {text: status.zone}, {text: `version ${status.version}`}, {text: `cluster ${status.cluster.slice(0, 8)}`},
  ];
  keep($('facts'), facts.filter((fact) => fact.text), 'li', (fact) => String(facts.indexOf(fact)), (item, fact) => {
    write(item, fact.text);
    mark(item, 'data-state', fact.state ?? '');
  });
}

/** What is wrong, and what to do first; commands stand out. */
function draw_health(problems) {
  keep($('health'), problems, 'p', (problem) => problem.what, (line, {urgent, what, next}) => {
    // Only a whole command at the end is marked, and not one with a placeholder or within a sentence.
    const found = /(?<=^|: |run )signet [a-z0-9_. -]+$/.exec(next);
    const command = found ? found.index : -1;
    const words = command < 0 ? next : next.slice(0, command);
    if (!line.firstChild) ['strong', 'span', 'code'].forEach((tag) => add(line, tag));
    mark(line, 'data-state', urgent === undefined ? 'good' : urgent ? 'bad' : 'warn');
    write(line.children[0], what);
    write(line.children[1], words);
    write(line.children[2], command < 0 ? '' : next.slice(command));
  });
}

function draw_nodes(status) {
  const replica = status.replica ?? {};
  const [last, committed, applied] = [replica.last_index, replica.committed_index, replica.applied_index].map(count);
  write($('consensus'), replica.role === undefined ? 'The replica does not answer.'
    : `Term ${count(replica.term)}, ${replica.leader ? `led by ${replica.leader}` : 'no leader'}. ` +
      `Here the log ends at ${last}, is committed up to ${committed} and applied up to ${applied}.` +
      (replica.leader && replica.role !== 'leader' ? ` How far the others are, ${replica.leader} knows.` : ''));
  const links = new Map((get(status, 'links.peers') ?? []).map((peer) => [peer.node, peer]));
  rows($('nodes'), replica.members ?? [], (member) => member.node, (member) => {
    const trip = links.get(member.node)?.round_trip_us;
    const link = member.linked ? {text: trip ? `${(trip / 1000).toFixed(1)} ms` : 'up', state: 'good'} : {text: 'down', state: 'bad'};
    return [
      member.node,
      {text: member.leader ? 'leader' : member.voter ? 'follower' : 'standby', state: member.leader ? 'lead' : ''},
      member.self ? 'this node' : link,
      count(member.self ? replica.last_index : member.match_index),
      member.self ? '–' : {text: count(member.lag), state: member.lag > 1000 ? 'warn' : ''},
      member.self || member.contact_age_s === undefined ? '–' : `${span(member.contact_age_s)} ago`,
    ];
  }, 'No members yet.');
}

function runner_of(bot) {
  return bot.here?.cluster ?? bot.here ?? {};
}
function state_of_bot(bot, leader) {
  if (bot.paused) return {text: 'paused', state: 'warn'};
  if (!bot.here) return {text: 'does not answer', state: 'warn'};
  if (bot.here.phase !== 'working' && !bot.here.cluster) return leader ? `works on ${leader}` : bot.here.phase;
  const runner = runner_of(bot);
  if (runner.in_outage > 0) return {text: `${count(runner.in_outage)} retrying a step or request`, state: 'warn'};
  if (runner.never_rests) return {text: 'possible loop', state: 'warn'};
  const nodes = (runner.nodes ?? []).filter((each) => each.host === 'ready').map((each) => each.node);
  if (nodes.length > 0) return {text: `running on ${nodes.join(', ')}`, state: 'good'};
  return runner.host === 'ready' ? {text: 'running', state: 'good'} : {text: `process: ${runner.host}`, state: 'warn'};
}
function draw_bots(status) {
  const elsewhere = get(status, 'replica.role') === 'leader' ? '' : get(status, 'replica.leader');
  rows($('bots'), status.bots ?? [], (bot) => bot.name, (bot) => [
    bot.name, state_of_bot(bot, elsewhere), count(bot.turns),
    {text: bot.users_waiting >= 100 ? '100 or more' : count(bot.users_waiting), state: bot.users_waiting > 0 ? 'busy' : ''},
    {text: count(bot.dead_letters), state: bot.dead_letters > 0 ? 'warn' : ''},
    {text: count(runner_of(bot).hosts_lost), state: runner_of(bot).hosts_lost > 0 ? 'warn' : ''},
    runner_of(bot).last_cause || '–', count(runner_of(bot).calls),
  ], 'No bot is deployed.');
}

function draw_tree(list, children) {
  keep(list, children, 'li', (child) => child.id, (item, child) => {
    if (!item.firstChild) ['b', 'span', 'span', 'ul'].forEach((tag) => add(item, tag));
    const [id, state, failure, below] = item.children;
    const age = span(child.in_state_ms / 1000);
    const loads = [[child.files, 'file'], [child.active_actors, 'active actor']].filter(([number]) => number !== undefined);
    write(id, child.id);
    write(state, `${child.answered === false ? 'does not answer' : child.state.replace('_', ' ')}, ${[age, ...loads.map(([number, what]) => some(number, what))].join(', ')}`);
    mark(state, 'data-state', child.state === 'running' && child.answered !== false ? 'good' : 'warn');
    write(failure, child.last_reason ? `${some(child.restarts, 'restart')}, last: ${child.last_reason}` : '');
    mark(item, 'data-fresh', child.last_reason && child.in_state_ms < 10_000 ? 'yes' : 'no');
    draw_tree(below, child.children ?? []);
  });
}

function draw_events(status) {
  const events = Object.entries(status.security_events ?? {}).sort((a, b) => b[1] - a[1]);
  rows($('events'), events, ([kind]) => kind, ([kind, total]) => {
    const {grown} = growth((s) => s.security_events?.[kind], history_ms);
    return [kind.replaceAll('_', ' '), count(total), {text: grown > 0 ? `+${count(grown)}` : '–', state: grown > 0 ? 'busy' : ''}];
  }, 'Nothing yet.');
}

function draw_machine(status) {
  const flow = (path) => `${bytes(rate(value_of(path)))}/s`;
  const facts = [
    ['Runs for', span(Date.now() / 1000 - get(status, 'process.start_time_s'))],
    ['Memory', bytes(get(status, 'process.resident_bytes'))],
    ['Disk free', bytes(get(status, 'replica.disk_free_bytes'))],
    ['Store', `${bytes(get(status, 'replica.map_used_bytes'))} of ${bytes(get(status, 'replica.map_bytes'))}${get(status, 'encrypted') ? ', encrypted' : ''}`],
    ['Live in the store', bytes(get(status, 'store.live_bytes')) + (status.store?.full_in_s === undefined
      ? ''
      : `, ${bytes(status.store.bytes_per_day)} more a day, full in ${Math.floor(status.store.full_in_s / 86400)} days`)],
    ['Write and sync', within(percentile('replica.sync_seconds'))],
    ['From clients', flow('connections.bytes_in')],
    ['To clients', flow('connections.bytes_out')],
    ['Open files', count(get(status, 'process.open_fds'))],
    ['Listens', (status.listening ?? []).join(' ') || 'nowhere'],
  ];
  keep($('machine'), facts, 'div', ([name]) => name, (row, [name, value]) => {
    write(row.children[0] ?? add(row, 'dt'), name);
    write(row.children[1] ?? add(row, 'dd'), value);
  });
}

// ---- asking ------------------------------------------------------------------------------------------------------------

function take(status) {
  const at = performance.now();
  const before = samples.at(-1)?.status;
  if (before && before.time_ms === status.time_ms) {  // `signet monitor` has heard nothing new yet
    answered_at = at;
    return;
  }
  if (before && get(before, 'process.start_time_s') !== get(status, 'process.start_time_s')) samples.length = 0;  // it was started anew
  samples.push({at, status});
  while (samples[0].at < at - history_ms) samples.shift();
  answered_at = at;
  draw_head(status);
  draw_path(status);
  draw_nodes(status);
  draw_bots(status);
  draw_tree($('tree'), get(status, 'supervision.children') ?? []);
  draw_events(status);
  draw_machine(status);
}

/** Also while an answer is awaited: silence is news. */
function draw_pulse() {
  const silence = performance.now() - answered_at;
  if (!paused) silent = silence > silence_ms;
  const status = samples.at(-1)?.status;
  write($('pulse'), paused ? 'paused' : silent ? `no answer for ${span(silence / 1000)}` : status ? 'live' : 'asking');
  mark($('pulse'), 'data-state', paused ? 'warn' : silent ? 'bad' : 'good');
  mark(document.body, 'data-silent', silent ? 'yes' : 'no');
  if (silent) {
    document.title = '⚠ no answer · Signet';
    draw_health([{urgent: true, what: 'The node does not answer.',
                  next: `${failure}Does it run, and does the tunnel to it stand? What is below is old. On its machine: signet status`}]);
  } else if (status) {
    draw_health(status.problems.length > 0 ? status.problems : [{what: paused ? 'All was well when this page was paused.' : 'All is well.', next: ''}]);
  }
}

async function ask() {
  let status;
  try {
    const answer = await fetch('status', {signal: AbortSignal.timeout(patience_ms)});
    failure = answer.ok ? '' : `It said ${answer.status}. `;
    if (answer.ok) status = await answer.json();
  } catch {
    failure = '';
  }
  has_failed = !status;
  if (status) take(status);
}

const looks = () => !paused && document.visibilityState === 'visible';
let asking = false;
async function go_on() {
  if (asking) return;
  asking = true;
  while (looks()) {
    const next = performance.now() + period_ms;
    await ask();
    draw_pulse();
    await new Promise((done) => setTimeout(done, Math.max(0, next - performance.now())));
  }
  asking = false;
}

document.addEventListener('visibilitychange', () => {
  if (!silent) answered_at = performance.now();  // nobody has asked meanwhile
  go_on();
});
$('pause').addEventListener('click', () => {
  silent ||= has_failed;
  paused = !paused;
  if (!silent) answered_at = performance.now();
  mark($('pause'), 'aria-pressed', String(paused));
  draw_pulse();
  go_on();
});
setInterval(() => { if (looks()) draw_pulse(); }, 500);
go_on();
