/**
 * Whether the processes that stay have a ceiling. A voting anchor, a worker and `wn up` follow one
 * workspace, each as a real process. The device that commits runs in this process, which is cheaper.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { eventually, textOf } from '../../support/anchor.js';
import { Device, discard } from '../../support/device.js';
import { finished, startWn } from '../../support/program.js';
import { cpuMsOf, ownMemoryOf } from '../../support/usage.js';
import { client, lay, type Client } from './anchor.js';
import { mib, SPARE_MS } from './followers.js';

/** Until then, memory grows as V8 compiles the code that is used most. */
const EARLY_COMMITS = 2_000;
/** Largest ratio of a process's private memory at the end to that after the early commits. */
const GROWTH_MAX = 1.25;
/** The writer sends these together, and waits until the others have written their files. */
const COMMITS_PER_ROUND = 20;
/** Garbage comes and goes. So a figure is the highest of this many rounds. */
const ROUNDS_PER_FIGURE = 25;
/** After each figure's rounds. Servers repack and compress only when nothing arrives. */
const PAUSE_MS = 3_000;

export async function runCeiling(commits: number): Promise<string> {
  const { folder, anchor, founder, ticket } = await lay();
  const stops: (() => Promise<unknown>)[] = [() => anchor.stop('SIGTERM')];
  try {
    await founder.json(['anchors', 'add', anchor.address, '--timeout', '120s']);
    const full = join(folder, 'full-ticket');
    await founder.json(['invite', '--act', 'write,strong,execute', '--out', full]);
    await founder.json(['sync']);
    const start = async (name: string, line: readonly string[]) => {
      const device = new Device(join(folder, name), name, folder);
      await device.in(folder).json(['join', full, device.root]);
      const env = { WN_HOME: device.home };
      const child = startWn(['-C', device.root, ...line], { env });
      const ended = finished(child);
      stops.push(() => (child.kill(), ended));
      return { device, pid: child.pid! };
    };
    const worker = await start('worker', ['worker']);
    const up = await start('up', ['up', '--foreground', '--listen', '127.0.0.1:0']);
    const writer = await client(folder, ticket, 0);
    stops.push(async () => {
      writer.context.interruption.interrupt('SIGTERM');
      await writer.running.finally(() => writer.repository.close());
    });

    const pids = { anchor: anchor.pid, worker: worker.pid, 'wn up': up.pid };
    const processes = Object.entries(pids).map(([name, pid]) => ({
      name,
      pid,
      bytes: [] as number[],
    }));
    const figure = (bytes: readonly number[], after: number): number =>
      Math.max(...bytes.slice(0, after / COMMITS_PER_ROUND).slice(-ROUNDS_PER_FIGURE));
    for (let made = 0; made < commits;) {
      for (let left = COMMITS_PER_ROUND - 1; left > 0; left--)
        await commit(writer, ...changeNumber(made++));
      await commit(writer, 'count.txt', `${++made}`);
      writer.shared.announce();
      if (made % 100 === 0) up.device.write('saved.md', `Saved after ${made} commits.\n`);
      const hasAll = ({ device }: typeof up): boolean =>
        textOf(join(device.root, 'count.txt')) === `${made}`;
      await eventually(`${made} commits everywhere`, () => [worker, up].every(hasAll), SPARE_MS);
      const isPause = made % (COMMITS_PER_ROUND * ROUNDS_PER_FIGURE) === 0;
      if (isPause) await setTimeout(PAUSE_MS);
      for (const { pid, bytes } of processes) bytes.push(ownMemoryOf(pid));
      if (!isPause) continue;
      const now = processes.map(({ name, bytes }) => `${name} ${mib(figure(bytes, made))}`);
      console.log(`${made} commits: ${now.join(', ')}`);
    }

    const rows = processes.map(({ name, pid, bytes }) => {
      const [early, late] = [figure(bytes, EARLY_COMMITS), figure(bytes, commits)];
      const cpuMs = (cpuMsOf(pid) / commits).toFixed(1);
      const text = `${name}: ${mib(early)} after ${EARLY_COMMITS} commits, ${mib(late)} after ${commits}, ${(late / early).toFixed(2)} ×; ${cpuMs} ms of CPU for each`;
      return { text, isBounded: late <= GROWTH_MAX * early };
    });
    const figures = rows.map(({ text }) => text).join('\n');
    assert.ok(
      rows.every(({ isBounded }) => isBounded),
      figures,
    );
    return figures;
  } finally {
    for (const stop of stops.reverse()) await stop();
    discard(folder);
  }
}

/** By turns: a line of one note, a task among a hundred, a binary file, and a file that is new. */
function changeNumber(number: number): [path: string, content: string | Uint8Array] {
  const turn = Math.floor(number / 4);
  if (number % 4 === 0) {
    const line = (at: number): string =>
      `Line ${at} has version ${Math.floor((turn + at) / 50)}.\n`;
    return ['note.md', Array.from({ length: 50 }, (_, at) => line(at)).join('')];
  }
  if (number % 4 === 1)
    return [`tasks/${turn % 100}.md`, `---\nstatus: step${turn}\n---\nDone ${turn} times.\n`];
  if (number % 4 === 2) {
    const hash = createHash('shake128', { outputLength: 20_000 }).update(`${number}`);
    return [`pictures/${turn % 10}.bin`, hash.digest()];
  }
  return [`diary/${Math.floor(turn / 100)}/${turn}.md`, `Entry ${turn}.\n`];
}

async function commit(
  { repository, shared }: Client,
  path: string,
  content: string | Uint8Array,
): Promise<void> {
  const file = join(repository.location.root, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
  await shared.write(() => repository.own.commit({ message: null, under: [path] }));
}
