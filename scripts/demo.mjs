/**
 * Shows the three uses of `wn` with real processes on loopback: at a terminal, under cron and in CI.
 * Prints each command with its output, and fails if a result is wrong. Every machine is a folder
 * in one temporary folder, which goes at the end, as do all processes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text as readAll } from 'node:stream/consumers';

const WN = join(import.meta.dirname, '../bin/wn.js');
const EXIT_LOST_RACE = 14;
const EXIT_INTERRUPTED = 130;
/** Only these of the user's variables get through, so that no setting or proxy steers the demo. */
const KEPT_VARIABLES = /^(?:PATH|SYSTEMROOT|TERM|NO_COLOR|LANG|TZ)$/i;
/** On a busy machine, the anchors may need longer than the default. */
const PATIENCE = '--timeout 20s';
const CRON_COMMAND = 'schedule run --quiet --commit';

const top = realpathSync(mkdtempSync(join(tmpdir(), 'wn-demo-')));
const startedMs = Date.now();
const children = [];
let isOver = false;

/** A home folder with a device key of its own stands for a machine. */
class Machine {
  constructor(name, variables = {}) {
    this.name = name;
    this.home = join(top, name);
    this.folder = this.home;
    const kept = Object.entries(process.env).filter(([key]) => KEPT_VARIABLES.test(key));
    const places = ['TMPDIR', 'TEMP', 'XDG_CACHE_HOME', 'XDG_RUNTIME_DIR', 'LOCALAPPDATA'];
    this.env = {
      ...Object.fromEntries([...kept, ...places.map((key) => [key, top])]),
      HOME: this.home,
      USERPROFILE: this.home,
      WN_HOME: join(this.home, '.config/wn'),
      // A process that keeps a workspace warm would outlive the demo.
      WN_KEEP_WARM: '0',
      ...variables,
    };
    mkdirSync(this.env.WN_HOME, { recursive: true, mode: 0o700 });
    writeFileSync(join(this.env.WN_HOME, 'device.json'), JSON.stringify({ name }));
  }

  /** Without input, `wn` asks no question and starts no pager. */
  start(line, output) {
    if (isOver) throw new Error('the demo was interrupted');
    const options = { cwd: this.folder, env: this.env, stdio: ['ignore', output, output] };
    const child = spawn(process.execPath, [WN, ...line.split(' ')], options);
    children.push(child);
    return child;
  }

  /** `wn` writes to the demo's own terminal, so it prints what a person would see. */
  async type(line, expectedExit = 0) {
    this.show(`wn ${line}`);
    const [exit] = await once(this.start(line, 'inherit'), 'close');
    if (exit !== expectedExit) throw new Error(`the demo failed: wn ${line} ended with ${exit}`);
  }

  /** Returns the output, which goes to a pipe, as under cron and in CI. */
  async capture(line) {
    const child = this.start(line, 'pipe');
    const [[exit], ...outputs] = await Promise.all([
      once(child, 'close'),
      readAll(child.stdout),
      readAll(child.stderr),
    ]);
    const output = outputs.join('').trimEnd();
    if (exit !== 0) throw new Error(`the demo failed: wn ${line} ended with ${exit}\n${output}`);
    return output;
  }

  async startAnchor() {
    const line = 'anchor --root anchor --listen 127.0.0.1:0';
    const child = this.start(line, 'pipe');
    child.stderr.resume();
    for await (const output of createInterface(child.stdout)) {
      this.show(`wn ${line} &`);
      return { host: this, child, address: /wn:\/\/[^\s,]+/.exec(output)[0] };
    }
    throw new Error(`the demo failed: the anchor on ${this.name} didn't start`);
  }

  /** Shortens keys, and leaves out the longer time-out. */
  show(line) {
    const short = line.replace(` ${PATIENCE}`, '').replace(/(\w{8})\w{18,}/g, '$1…');
    console.log(`${this.name}$ ${short}`);
  }

  enter(folder) {
    this.folder = join(this.home, folder);
    mkdirSync(this.folder, { recursive: true });
  }

  read(file) {
    return readFileSync(join(this.folder, file), 'utf8');
  }

  write(file, text) {
    writeFileSync(join(this.folder, file), text);
  }

  edit(file, from, to) {
    this.show(`sed -i s/${from}/${to}/ ${file}`);
    this.write(file, this.read(file).replace(from, to));
  }

  /** Prints the file, and checks that it has this text. */
  cat(file, expected) {
    this.show(`cat ${file}`);
    console.log(this.read(file).trimEnd());
    check(this.read(file).includes(expected), `${file} on ${this.name} has "${expected}"`);
  }
}

function heading(text) {
  console.log(`\n\n== ${text}`);
}

function say(text) {
  console.log(`\n# ${text}`);
}

function check(condition, expectation) {
  if (!condition) throw new Error(`the demo failed; it expected that ${expectation}`);
}

async function setUp(desk, lap) {
  say('A folder becomes a workspace.');
  desk.enter('notes');
  desk.write('party.md', 'We meet at noon. Bring cake.\n');
  desk.write('room.md', '---\nowner: nobody\n---\nBook a room.\n');
  desk.write('counters.md', '---\nbuild: 41\n---\n');
  await desk.type('init --recovery-key ../notes.recovery');
  await desk.type('commit -m import');

  say('Three anchors keep it, and vote on strong commits.');
  const anchors = await Promise.all(['a1', 'a2', 'a3'].map((a) => new Machine(a).startAnchor()));
  for (const { address } of anchors) await desk.type(`anchors add -q ${address} ${PATIENCE}`);

  say('The same person adds a laptop.');
  await desk.type(`member init -q --yes --name ann ${PATIENCE}`);
  await desk.type(`member invite -q --out ../../lap/invitation ${PATIENCE}`);
  await lap.type('join invitation');
  lap.enter('notes');
  return anchors;
}

async function atTerminal(desk, lap) {
  say('Both devices edit the same line, and the edits merge.');
  desk.edit('party.md', 'noon', 'six');
  lap.edit('party.md', 'cake', 'lamps');
  await desk.type('sync -m later');
  await lap.type('sync -m lamps');
  lap.cat('party.md', 'We meet at six. Bring lamps.');

  say('Both set the owner of a task. Only the first strong commit wins.');
  desk.edit('room.md', 'nobody', 'desk');
  lap.edit('room.md', 'nobody', 'lap');
  await desk.type(`commit --strong -m mine ${PATIENCE}`);
  await lap.type(`commit --strong -m mine ${PATIENCE}`, EXIT_LOST_RACE);
  await lap.type('restore room.md --discard');
  lap.cat('room.md', 'owner: desk');
}

async function underCron(desk, lap) {
  say('wn schedule --every 15m --commit adds a line like this to the crontab.');
  console.log('# The demo leaves your crontab alone, and runs the line itself.');
  console.log(`*/15 * * * * wn -C ~/notes ${CRON_COMMAND}`);
  await lap.capture('config notify.desktop false');
  const runCron = async () => {
    const mail = await lap.capture(CRON_COMMAND);
    console.log(`cron on lap runs the line, and ${mail ? `mails:\n${mail}` : 'mails nothing'}`);
    return mail;
  };

  say('Cron commits and sends an edit.');
  lap.edit('party.md', 'lamps', 'chairs');
  check((await runCron()) === '', 'a run without trouble prints nothing');
  await desk.type('sync');
  desk.cat('party.md', 'chairs');

  say('Both change the same word. Cron mails the conflict once.');
  desk.edit('party.md', 'six', 'seven');
  await desk.type('sync -q -m seven');
  lap.edit('party.md', 'six', 'eight');
  check((await runCron()).includes('conflict in party.md'), 'cron mails the conflict');
  check((await runCron()) === '', 'the next run prints nothing');
  await lap.type('conflicts');
}

async function inCi(desk, anchors) {
  say('A CI system gets a secret. Its jobs need no copy of the workspace.');
  await desk.type(`member add ci --ci --out ../ci.ticket ${PATIENCE}`);
  const variables = { CI: 'true', WN_TICKET: desk.read('../ci.ticket') };
  const line = 'set counters.md build++ --strong --ticket env:WN_TICKET --get values.build';
  const runJob = async (name) => {
    const runner = new Machine(name, variables);
    const build = await runner.capture(`${line} ${PATIENCE}`);
    runner.show(`wn ${line}`);
    console.log(build);
    return build;
  };

  say('Three jobs ask for a build number at the same moment.');
  const builds = await Promise.all(['job1', 'job2', 'job3'].map(runJob));
  check(builds.sort().join() === '42,43,44', 'each job gets a number of its own');

  say('An anchor dies, and the other two go on.');
  const [{ host, child }] = anchors;
  host.show(`kill -9 ${child.pid}`);
  await kill(child);
  check((await runJob('job4')) === '45', 'two of three anchors decide');
}

async function kill(child) {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

async function cleanUp() {
  isOver = true;
  await Promise.all(children.map(kill));
  rmSync(top, { recursive: true, force: true, maxRetries: 5 });
}

async function showAll() {
  const [desk, lap] = [new Machine('desk'), new Machine('lap')];
  heading('At a terminal');
  const anchors = await setUp(desk, lap);
  await atTerminal(desk, lap);
  heading('Under cron');
  await underCron(desk, lap);
  heading('In CI');
  await inCi(desk, anchors);
  console.log(`\nDone in ${((Date.now() - startedMs) / 1000).toFixed(1)} s.`);
  return 0;
}

/** A signal, or a reader such as `head` that has gone, must not skip the clean-up. */
const interrupted = new Promise((resolve) => {
  const stop = () => resolve(EXIT_INTERRUPTED);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, stop);
  process.stdout.on('error', stop);
});

try {
  process.exitCode = await Promise.race([showAll(), interrupted]);
} finally {
  await cleanUp();
}
process.exit();
