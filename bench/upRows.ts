/** `wn up` in the lab: the time from a save to the other disk, and the cost of idling. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Device } from '../test/support/device.js';
import { launcherOf } from '../test/support/release.js';
import { cpuMsOf, rssOf } from '../test/support/usage.js';
import { Lab, whyNoLab } from '../test/system/support/lab.js';
import {
  startPrivateDht,
  startServer,
  type RunningServer,
} from '../test/system/support/privateDht.js';
import { earlierProgram, whyNoEarlierProgram } from './earlierProgram.js';
import type { Copy } from './longHistory.js';
import { median, row, run, untilQuiet, type Row } from './measure.js';
import { program } from './needs.js';
import type { PeerProcess } from './peerProcess.js';
import { PLAN, planText, withEditNumber } from './plan.js';
import {
  startSyncthing,
  STEADY_DELAY_S,
  syncthingBuild,
  type SyncthingBuild,
} from './syncthing.js';
import { keep } from './trees.js';
import { copyFolder } from '../test/conform/tempdir.js';

export const EARLIER_NEEDS = [whyNoLab, whyNoEarlierProgram];
export const SYNCTHING_NEEDS = [whyNoLab, program('syncthing', 'syncthing')];

interface Setting {
  /** Describes it in a row. */
  readonly words: string;
  readonly workspaces: number;
  /** In each workspace. */
  readonly files: number;
  readonly commits?: number;
}

const SETTINGS = {
  small: { words: 'among 500 files', workspaces: 1, files: 500 },
  many: { words: 'among 100,000 files', workspaces: 1, files: 100_000 },
  long: { words: 'in a file with 10,000 commits', workspaces: 1, files: 1, commits: 10_000 },
  idle: { words: 'with three workspaces of 500 files', workspaces: 3, files: 500 },
} satisfies Record<string, Setting>;
type SettingName = keyof typeof SETTINGS;

const WN = join(import.meta.dirname, '../bin/wn.js');
const SIDES = ['desk', 'lap'] as const;
const SAVES = 41;
const SLOW_SAVES = 7;
const PAUSE_MS = 200;
const SETTLE_MS = 30_000;
const IDLE_MS = 120_000;
const QUIET_MS = 1_000;
const WAIT_MS_MAX = 60_000;
/** The first save also waits for the scan of all files. */
const SCAN_MS_PER_FILE_MAX = 5;

type Server = RunningServer | PeerProcess;

/** A program that runs on both devices. */
interface Running {
  /** The desk's process, the laptop's, and any others. */
  readonly servers: readonly Server[];
  /** The desk's and the laptop's folder of each workspace. */
  readonly roots: readonly (readonly string[])[];
}

const deskPid = ({ servers }: Running): number => servers[0]!.child.pid!;

/** The median time of some saves, and the text for a row. */
interface Saves {
  readonly ms: number;
  readonly text: string;
}

/** Starts with the workspaces in `parent`, and makes them unless an earlier run has left them. */
type Program = (lab: Lab, name: SettingName, parent: string) => Promise<Running>;

function rootsOf(folder: string, { workspaces }: Setting): string[][] {
  return Array.from({ length: workspaces }, (_, at) =>
    SIDES.map((side) => join(folder, `${side}-${at}`)),
  );
}

function fill(root: string, files: number): void {
  mkdirSync(root, { recursive: true });
  writeFileSync(join(root, PLAN), planText());
  for (let at = 0; at < files - 1; at++) {
    const folder = join(root, `d${Math.floor(at / 200)}`);
    if (at % 200 === 0) mkdirSync(folder);
    writeFileSync(join(folder, `f${at}.md`), `Note ${at}.\n`);
  }
}

async function makeWorkspace(
  bin: string,
  folder: string,
  roots: string[],
  setting: Setting,
): Promise<void> {
  const wnIn = ({ root, home }: Copy, ...args: readonly string[]) =>
    run([process.execPath, bin, ...args], { cwd: root, env: { WN_HOME: home } });
  const copyAt = (at: number): Copy => ({
    root: roots[at]!,
    home: join(folder, `home-${SIDES[at]}`),
  });
  const [desk, lap, ticket] = [copyAt(0), copyAt(1), `${roots[0]}.ticket`];
  fill(desk.root, setting.files);
  wnIn(desk, 'init', '--no-recovery-key');
  wnIn(desk, 'commit', '-q', '--force', '-m', 'start');
  wnIn(desk, 'invite', '--act', 'write', '--expires', '0', '--via', desk.root, '--out', ticket);
  wnIn({ ...lap, root: folder }, 'join', ticket, lap.root);
  wnIn(lap, 'sync');
  // Otherwise the laptop would write into the desk's folder, past the network.
  wnIn(lap, 'remote', 'remove', 'origin');
  if (setting.commits === undefined) return;
  // It loads most of the product, and a large process is slow to start the commands of other rows.
  const { growHistory } = await import('./longHistory.js');
  await growHistory([desk, lap], PLAN, setting.commits);
}

const wn =
  (bin: string): Program =>
  async (lab, name, parent) => {
    const folder = join(parent, `${bin === WN ? 'wn' : 'earlier'}-${name}`);
    const roots = rootsOf(folder, SETTINGS[name]);
    await keep(folder, async () => {
      for (const each of roots) await makeWorkspace(bin, folder, each, SETTINGS[name]);
    });
    const dht = await startPrivateDht(folder, lab.internet);
    const env = { WN_DHT: dht.ready['dht']! };
    const start = async (side: number) => {
      const launcher = [...(side === 0 ? lab.a : lab.b).launcher, ...launcherOf(bin)];
      const up = (each: readonly string[]) =>
        startServer(new Device(each[side]!, SIDES[side]!, folder, env, launcher), [
          'up',
          '--foreground',
        ]);
      // Each start registers a workspace, and the last process runs them all.
      for (const each of roots.slice(1)) await (await up(each)).stop();
      return up(roots[0]!);
    };
    return { servers: [await start(0), await start(1), dht], roots };
  };

const syncthing =
  (version: string, delayS: number): Program =>
  async (lab, name, parent) => {
    const folder = join(parent, `syncthing-${version}-${name}`);
    const roots = rootsOf(folder, SETTINGS[name]);
    const devices = [lab.a, lab.b].map((host, side) => ({
      host,
      home: join(folder, `home-${SIDES[side]}`),
      folders: roots.map((each) => each[side]!),
    }));
    await keep(folder, async () => {
      for (const [desk, lap] of roots) {
        fill(desk!, SETTINGS[name].files);
        copyFolder(desk!, lap!, { preserveTimestamps: true });
      }
      const first = { servers: startSyncthing(STEADY_DELAY_S, devices), roots };
      await whileRunning(first, name, () => Promise.resolve());
    });
    return { servers: startSyncthing(delayS, devices), roots };
  };

/** Runs `measure` in a new lab. */
async function measureIn<T>(
  start: Program,
  name: SettingName,
  parent: string,
  measure: (running: Running, lab: Lab) => Promise<T>,
): Promise<T> {
  // Without relays and NAT traversal, Syncthing needs one side with a public address.
  const lab = new Lab('open', 'usual');
  try {
    const running = await start(lab, name, parent);
    return await whileRunning(running, name, () => measure(running, lab));
  } finally {
    lab.close();
  }
}

/**
 * Runs `work` once a save has arrived in each workspace and the program is quiet, and then stops the
 * program. A failure comes with the program's logs, and at once if one of its processes ends.
 */
async function whileRunning<T>(
  { servers, roots }: Running,
  name: SettingName,
  work: () => Promise<T>,
): Promise<T> {
  const limitMs = WAIT_MS_MAX + SCAN_MS_PER_FILE_MAX * SETTINGS[name].files;
  const pids = servers.map(({ child }) => child.pid!);
  const settleAndWork = async (): Promise<T> => {
    await untilQuiet(pids, QUIET_MS, limitMs);
    for (const [desk, lap] of roots) await saveMs(desk!, lap!, limitMs);
    await untilQuiet(pids, QUIET_MS, limitMs);
    return work();
  };
  const ends = servers.map(async ({ child }): Promise<never> => {
    await once(child, 'close');
    throw new Error('a process has ended');
  });
  try {
    return await Promise.race([settleAndWork(), ...ends]);
  } catch (cause) {
    const logs = servers.map((server) => `${server.child.spawnargs.join(' ')}\n${server.log()}`);
    throw new Error(logs.join('\n'), { cause });
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

let edits = Date.now() % 1_000_000;

/** Changes a line of the plan. Returns the time until the other folder has the same text. */
function saveMs(from: string, to: string, limitMs = WAIT_MS_MAX): Promise<number> {
  const text = withEditNumber(readFileSync(join(from, PLAN), 'utf8'), ++edits);
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      watcher.close();
      reject(new Error(`nothing arrived in ${to} within ${limitMs / 1_000} s`));
    }, limitMs);
    const watcher = watch(to, (_, name) => {
      if (name !== PLAN || planIn(to) !== text) return;
      resolve(performance.now() - startMs);
      watcher.close();
      clearTimeout(timer);
    });
    const startMs = performance.now();
    writeFileSync(join(from, PLAN), text);
  });
}

/** Null while Syncthing replaces the file. */
function planIn(root: string): string | null {
  try {
    return readFileSync(join(root, PLAN), 'utf8');
  } catch {
    return null;
  }
}

/** The programs take turns, and so do each program's devices. Returns the times of each program. */
async function timeSaves(programs: readonly Running[], count: number): Promise<Saves[]> {
  const times = programs.map((): number[] => []);
  for (let at = 0; at < count; at++) {
    for (const [
      which,
      {
        roots: [roots],
      },
    ] of programs.entries()) {
      times[which]!.push(await saveMs(roots![at % 2]!, roots![1 - (at % 2)]!));
      await sleep(PAUSE_MS);
    }
  }
  return programs.map((running, which) => {
    const [ms, slowestMs] = [median(times[which]!), Math.max(...times[which]!)];
    const megabytes = Math.round(rssOf(deskPid(running)) / 1e6);
    return {
      ms,
      text: `${ms.toFixed(0)} ms (slowest ${slowestMs.toFixed(0)} ms; ${megabytes} MB)`,
    };
  });
}

function saveRow(name: SettingName, ours: Saves, peerName: string, peer: Saves): Row {
  const measure = `\`wn up\`, from a save to the other disk, ${SETTINGS[name].words}`;
  return row(measure, ours.text, `${peerName}: ${peer.text}`, ours.ms / peer.ms);
}

export async function saveRows(name: SettingName, parent: string): Promise<Row[]> {
  const { version, delayS } = installedSyncthing();
  const measure = (start: Program, count: number) =>
    measureIn(start, name, parent, (running) => timeSaves([running], count));
  const [ours] = await measure(wn(WN), SAVES);
  const [peer] = await measure(syncthing(version, delayS), delayS < 1 ? SAVES : SLOW_SAVES);
  return [saveRow(name, ours!, `Syncthing ${version}, delay ${delayS} s`, peer!)];
}

/** Both programs run at once, each in its own lab, so that a busy machine slows both alike. */
export async function earlierSaveRows(parent: string): Promise<Row[]> {
  const bin = earlierProgram();
  const [ours, earlier] = await measureIn(wn(WN), 'small', parent, (first) =>
    measureIn(wn(bin), 'small', parent, (second) => timeSaves([first, second], SAVES)),
  );
  const version = execFileSync(process.execPath, [bin, '--version'], { encoding: 'utf8' }).trim();
  return [saveRow('small', ours!, version, earlier!)];
}

function installedSyncthing(): SyncthingBuild {
  const lab = new Lab('open', 'usual');
  try {
    return syncthingBuild(lab.a);
  } finally {
    lab.close();
  }
}

async function idleCost(running: Running, lab: Lab) {
  const pid = deskPid(running);
  const totals = () => {
    const { sent, received } = lab.bytes('a');
    return { cpuMs: cpuMsOf(pid), bytes: sent + received };
  };
  await sleep(SETTLE_MS);
  const before = totals();
  await sleep(IDLE_MS);
  const after = totals();
  return {
    megabytes: rssOf(pid) / 1e6,
    percent: (100 * (after.cpuMs - before.cpuMs)) / IDLE_MS,
    bytesPerSecond: (1_000 * (after.bytes - before.bytes)) / IDLE_MS,
  };
}

export async function idleRows(parent: string): Promise<Row[]> {
  const { version } = installedSyncthing();
  const [ours, peer] = await Promise.all([
    measureIn(wn(WN), 'idle', parent, idleCost),
    measureIn(syncthing(version, STEADY_DELAY_S), 'idle', parent, idleCost),
  ]);
  const compare = (what: string, key: keyof typeof ours, digits: number, unit: string): Row =>
    row(
      `idle ${SETTINGS.idle.words}: ${what}`,
      `${ours[key].toFixed(digits)} ${unit}`,
      `Syncthing ${version}: ${peer[key].toFixed(digits)} ${unit}`,
      ours[key] / peer[key],
    );
  return [
    compare('resident memory', 'megabytes', 0, 'MB'),
    compare('CPU', 'percent', 2, '% of a core'),
    compare('traffic at the router, both ways', 'bytesPerSecond', 0, 'B/s'),
  ];
}

export const SAVE_METHOD = [
  `For a save, two network namespaces, one behind a router, take turns to change one line of an 8 KB file. The time is the median of ${SAVES} saves, or of ${SLOW_SAVES} at a delay of a second, and the memory is one device's afterwards.`,
  'Syncthing runs at the shortest delay that its version allows, without discovery, relays and reports. It keeps no history.',
].join(' ');

export const IDLE_METHOD = `The idle rows cover ${IDLE_MS / 1_000} s of one device, and Syncthing has a delay of ${STEADY_DELAY_S} s there. \`wn up\` also stays announced in a private DHT and at a relay.`;
