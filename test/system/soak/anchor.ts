/**
 * Load test with many devices around one anchor, which is a real process. In one test, ten devices
 * run as processes, each with a follower and a committing batch. In the other, a hundred clients
 * run in this process with real sockets and repositories, because a hundred processes would mostly
 * measure the machine.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { joinWorkspace } from '../../../src/app/copies/adopt.js';
import { RemoteSupervisor } from '../../../src/app/live/follow.js';
import { LiveWorkspace } from '../../../src/app/live/liveWorkspace.js';
import { readConfiguredRemotes } from '../../../src/app/remotes/remotes.js';
import { ProcessInterruption } from '../../../src/cli/interrupt.js';
import { findRepository } from '../../../src/app/workspace/location.js';
import { OPEN_FILES_MAX } from '../../../src/core/limits.js';
import { openRepositoryAt, type Repository } from '../../../src/app/workspace/repository.js';
import { nodeClock } from '../../../src/node/clock.js';
import type { SharedReplica } from '../../../src/sync/shared.js';
import { memoryContext, type MemoryContext } from '../../cli/memory.js';
import { Device, discard, scratch } from '../../support/device.js';
import { allow, AnchorProcess, eventually } from '../../support/anchor.js';
import { openLogsOf, peakOf } from '../../support/usage.js';
import { AFTER_LAST_PUSH_MS, keepInStep, mib } from './followers.js';

const ANCHOR_RSS_MAX = 200_000_000;
const CLIENT_BYTES_PER_SECOND_MAX = 10 * 1024;
/** Largest ratio of memory use in the last quarter of a run to that in the second. */
const GROWTH_MAX = 1.2;
/**
 * Seconds between commits. The hundred clients all apply a commit and write a file with fsyncs, in
 * this one process.
 */
const SECONDS_PER_COMMIT = 5;

export interface Ground {
  readonly folder: string;
  readonly anchor: AnchorProcess;
  readonly founder: Device;
  readonly ticket: string;
}

/** Creates a workspace hosted by an anchor, and a ticket to it. */
export async function lay(): Promise<Ground> {
  const folder = scratch();
  const founder = new Device(join(folder, 'founder'), 'founder');
  mkdirSync(founder.root);
  const root = join(folder, 'anchor');
  mkdirSync(root);
  founder.write('readme.md', 'all begin with this\n');
  await founder.json(['init']);
  await founder.json(['commit', '-m', 'import']);
  const workspace = await allow(root, founder, join(folder, 'anchor-ticket'));
  const anchor = await AnchorProcess.start(root);
  const address = `${anchor.address}/${workspace}`;
  const ticket = join(folder, 'ticket');
  await founder.json(['remote', 'add', 'origin', address]);
  await founder.json(['invite', '--act', 'write', '--via', address, '--out', ticket]);
  await founder.json(['sync']);
  return { folder, anchor, founder, ticket };
}

/** Runs ten nodes that each commit `perSecond` times a second for `seconds`. */
export async function runTen(seconds: number, nodes = 10, perSecond = 1): Promise<string> {
  const ground = await lay();
  const { anchor } = ground;
  try {
    const figures = await keepInStep(ground, {
      seconds,
      nodes,
      perSecond,
      lateMsMax: AFTER_LAST_PUSH_MS,
    });
    return `${figures}, the anchor ${mib(anchor.rss)}`;
  } finally {
    await anchor.stop('SIGTERM');
    discard(ground.folder);
  }
}

/** A client of the hundred: the real client code, within this process. */
export interface Client {
  readonly repository: Repository;
  readonly shared: SharedReplica;
  readonly context: MemoryContext;
  readonly running: Promise<void>;
}

/** Number of open files, without the logs. Recently written logs stay open. */
function beside({ pid, descriptors }: AnchorProcess): number {
  return descriptors - openLogsOf(pid);
}

/**
 * Keeps a hundred clients connected for `seconds`. Now and then one commits, and all others write
 * the file.
 */
export async function runHundred(seconds: number, count = 100): Promise<string> {
  return withFollowers(count, async (anchor, clients) => {
    const [beforeBytes, before] = [wireBytes(anchor), beside(anchor)];
    const rss: number[] = [];
    const startedMs = performance.now();
    const made = Math.ceil(seconds / SECONDS_PER_COMMIT);
    for (let at = 0; at < made; at++) {
      const one = clients[at % count];
      assert.ok(one !== undefined);
      await commitFile(one, at);
      rss.push(anchor.rss);
      const leftMs = startedMs + (at + 1) * 1000 * SECONDS_PER_COMMIT - performance.now();
      await new Promise((resolve) => setTimeout(resolve, Math.max(0, leftMs)));
    }
    const tookSeconds = (performance.now() - startedMs) / 1000;
    const perClient = (wireBytes(anchor) - beforeBytes) / count / tookSeconds;
    await eventually('all commits everywhere', () =>
      clients.every((one) => hasFile(one, made - 1)),
    );
    const quarter = Math.floor(rss.length / 4);
    const [early, late] = [mean(rss.slice(quarter, 2 * quarter)), mean(rss.slice(-quarter))];
    const [logs, descriptors] = [openLogsOf(anchor.pid), beside(anchor)];
    const figures =
      `${count} clients, ${made} commits in ${tookSeconds.toFixed(0)} s: the anchor at most ` +
      `${mib(Math.max(...rss))} (${mib(early)} in the second quarter, ${mib(late)} in the last), ` +
      `${(perClient / 1024).toFixed(2)} KiB/s for each client, ` +
      `${logs} logs and ${descriptors} other descriptors open (${before} before)`;
    assert.ok(peakOf(anchor.pid) < ANCHOR_RSS_MAX, figures);
    assert.ok(late < GROWTH_MAX * early || late < 0.75 * ANCHOR_RSS_MAX, figures);
    assert.ok(perClient < CLIENT_BYTES_PER_SECOND_MAX, figures);
    assert.ok(logs <= OPEN_FILES_MAX, figures);
    assert.ok(descriptors <= before + 8, figures);
    return figures;
  });
}

/** Runs `use` while `count` clients in this process follow a new anchor. */
export async function withFollowers<T>(
  count: number,
  use: (anchor: AnchorProcess, clients: readonly Client[]) => Promise<T>,
): Promise<T> {
  const ground = await lay();
  const { folder, anchor, ticket } = ground;
  const clients: Client[] = [];
  try {
    for (let at = 0; at < count; at++) clients.push(await client(folder, ticket, at));
    const following = (): Promise<boolean> =>
      metric(anchor, 'wn_anchor_following').then((value) => value === count);
    await eventually('all connected', following, 120_000);
    return await use(anchor, clients);
  } finally {
    for (const { context } of clients) context.interruption.interrupt('SIGTERM');
    await Promise.all(clients.map(({ running }) => running.catch(() => undefined)));
    for (const { repository } of clients) await repository.close();
    await anchor.stop('SIGTERM');
    discard(folder);
  }
}

export async function commitFile({ repository, shared }: Client, number: number): Promise<void> {
  writeFileSync(join(repository.location.root, `c${number}.md`), `${number}\n`);
  await shared.write(() => repository.own.commit({ message: null, unattended: true }));
  shared.announce();
}

export async function client(folder: string, ticket: string, at: number): Promise<Client> {
  const root = join(folder, `c${at}`);
  const context = memoryContext({
    cwd: folder,
    env: { WN_HOME: join(folder, `home-c${at}`) },
    clock: nodeClock,
    lockTimeoutMs: 5_000,
    interruption: new ProcessInterruption(),
  });
  const text = readFileSync(ticket, 'utf8').trim();
  await joinWorkspace(context, text, { dir: root, serveCommand: undefined });
  const repository = await openRepositoryAt(context, findRepository(root, {}));
  const live = new LiveWorkspace(context, repository);
  const remotes = () => readConfiguredRemotes(repository.replica);
  const running = new RemoteSupervisor(context, live, remotes, () => Promise.resolve()).run();
  return { repository, shared: live.shared, context, running };
}

export function hasFile({ repository }: Client, number: number): boolean {
  return repository.replica.view.entry(`c${number}.md`) !== null;
}

async function metric({ http }: AnchorProcess, name: string): Promise<number> {
  const text = await (await fetch(`${http}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
}

/** Bytes read and written by the process, including logs and disk. The network traffic is less. */
function wireBytes({ pid }: AnchorProcess): number {
  const io = readFileSync(`/proc/${pid}/io`, 'utf8');
  const of = (name: string): number => Number(new RegExp(`^${name}: (\\d+)$`, 'm').exec(io)?.[1]);
  return of('rchar') + of('wchar');
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
}
