/**
 * Shows the main job with real processes on loopback: three anchors, two devices and a CI runner.
 * Prints each command with its output, and fails if a result is wrong.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const WN = join(import.meta.dirname, '../bin/wn.js');
const EXIT_LOST_RACE = 14;
/** The user's own settings must not steer the demo. Certificates only slow each start down. */
const IGNORED_VARIABLES = /^(?:WN_|NODE_EXTRA_CA_CERTS$)/;

const top = realpathSync(mkdtempSync(join(tmpdir(), 'wn-demo-')));
const startedMs = Date.now();
const anchorProcesses = [];

/** A folder and a device key of its own stand for a machine. */
class Machine {
  constructor(name) {
    this.name = name;
    this.folder = join(top, name);
    mkdirSync(this.folder);
    const inherited = Object.entries(process.env).filter(([key]) => !IGNORED_VARIABLES.test(key));
    const own = { WN_HOME: join(top, 'homes', name), NO_COLOR: '1' };
    mkdirSync(own.WN_HOME, { recursive: true, mode: 0o700 });
    writeFileSync(join(own.WN_HOME, 'device.json'), JSON.stringify({ name }));
    this.options = { cwd: this.folder, env: { ...Object.fromEntries(inherited), ...own } };
  }

  /** Runs `wn` without printing. */
  execute(args) {
    return new Promise((resolve) => {
      execFile(process.execPath, [WN, ...args], this.options, (error, stdout, stderr) =>
        resolve({ exit: error ? error.code : 0, stdout, stderr }),
      );
    });
  }

  /** Returns the exit code. */
  async attempt(line) {
    const { exit, stdout, stderr } = await this.execute(line.split(' '));
    this.print(line, stdout + stderr);
    return exit;
  }

  async wn(line) {
    const exit = await this.attempt(line);
    if (exit !== 0) throw new Error(`the demo failed: wn ${line} ended with ${exit}`);
  }

  async startAnchor() {
    const line = 'anchor --root . --listen 127.0.0.1:0';
    const stdio = ['ignore', 'pipe', 'ignore'];
    const child = spawn(process.execPath, [WN, ...line.split(' ')], { ...this.options, stdio });
    anchorProcesses.push(child);
    for await (const output of createInterface(child.stdout)) {
      this.print(`${line} &`, output);
      return { name: this.name, child, address: /wn:\/\/[^\s,]+/.exec(output)[0] };
    }
    throw new Error(`the demo failed: ${this.name} didn't start`);
  }

  /** Shortens keys and ids. */
  print(line, output) {
    const text = `${this.name}$ wn ${line}\n${output.replace(/^(?=.)/gm, '    ')}`;
    console.log(
      text
        .trimEnd()
        .replaceAll(top, '~')
        .replace(/(\w{8})\w{18,}/g, '$1…'),
    );
  }

  read(file) {
    return readFileSync(join(this.folder, file), 'utf8');
  }

  write(file, text) {
    writeFileSync(join(this.folder, file), text);
  }

  edit(file, from, to) {
    console.log(`${this.name} edits ${file}: "${from}" becomes "${to}"`);
    this.write(file, this.read(file).replace(from, to));
  }
}

function heading(text) {
  console.log(`\n== ${text}\n`);
}

function expect(condition, what) {
  if (!condition) throw new Error(`the demo failed; it expected that ${what}`);
  console.log(`✓ ${what}`);
}

async function kill(child) {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

async function setUp(desk, lap) {
  heading('A folder gets three anchors, and a second device joins');
  const hosts = ['host-1', 'host-2', 'host-3'].map((name) => new Machine(name));
  const anchors = await Promise.all(hosts.map((host) => host.startAnchor()));
  desk.write('backup.md', '# Backup\n\n1. Stop the writer.\n2. Copy the data.\n');
  desk.write('release.md', '---\nowner: nobody\n---\n# Release\n');
  desk.write('counters.md', '---\nbuild: 41\n---\n');
  await desk.wn('init --name runbooks');
  await desk.wn('commit -m import');
  for (const { address } of anchors) await desk.wn(`anchors add ${address} --timeout 20s`);
  await desk.wn('invite --act write,strong --out ../ticket');
  await lap.wn('join ../ticket .');
  return anchors;
}

async function mergeEdits(desk, lap) {
  heading('Both edit one file, and the edits merge');
  desk.edit('backup.md', 'Copy the data.', 'Copy the data to the vault.');
  lap.edit('backup.md', 'Stop the writer.', 'Stop the writer and wait.');
  await desk.wn('sync -m vault');
  await lap.wn('sync -m wait');
  await desk.wn('sync');
  const merged = '# Backup\n\n1. Stop the writer and wait.\n2. Copy the data to the vault.\n';
  const haveBoth = [desk, lap].every((device) => device.read('backup.md') === merged);
  expect(haveBoth, 'both devices have both edits');
}

async function raceStrongCommits(devices) {
  heading('Two strong commits race, and one wins');
  for (const device of devices) device.edit('release.md', 'owner: nobody', `owner: ${device.name}`);
  const exits = await Promise.all(
    devices.map((each) => each.attempt('commit --strong -m mine --timeout 20s')),
  );
  const [winner, loser] = [0, EXIT_LOST_RACE].map((exit) => devices[exits.indexOf(exit)]);
  expect(winner && loser, `one device won, and the other ended with ${EXIT_LOST_RACE}`);
  return winner;
}

/** Asks several times, because the anchors may be in an election. */
async function findLeaderKey(device) {
  for (let tries = 0; tries < 20; tries++) {
    const { stdout } = await device.execute(['anchors', 'status', '--json']);
    const leader = JSON.parse(stdout).result?.leader;
    if (leader) return leader.replace('did:key:', '');
    await sleep(500);
  }
  throw new Error('the demo failed: the anchors have no leader');
}

async function killLeader(device, anchors) {
  heading('The leader is killed, and the other two go on');
  const key = await findLeaderKey(device);
  const leader = anchors.find(({ address }) => address.includes(key));
  console.log(`${leader.name}$ kill -9 ${leader.child.pid}`);
  await kill(leader.child);
  await device.wn('set release.md status=approved --strong --timeout 20s');
  expect(device.read('release.md').includes('status: approved'), 'two of three anchors decide');
}

async function drawNumber(device) {
  heading('A CI runner joins with the ticket, and draws a build number');
  const runner = new Machine('runner');
  await runner.wn('join ../ticket . --as ci');
  await runner.wn('set counters.md build++ --strong --timeout 20s');
  await device.wn('sync');
  expect(device.read('counters.md').includes('build: 42'), `${device.name} sees build 42`);
}

try {
  const [desk, lap] = [new Machine('desk'), new Machine('lap')];
  const anchors = await setUp(desk, lap);
  await mergeEdits(desk, lap);
  const winner = await raceStrongCommits([desk, lap]);
  await killLeader(winner, anchors);
  await drawNumber(winner);
  console.log(`\nDone in ${((Date.now() - startedMs) / 1000).toFixed(1)} s.`);
} finally {
  await Promise.all(anchorProcesses.map(kill));
  rmSync(top, { recursive: true, force: true, maxRetries: 5 });
}
