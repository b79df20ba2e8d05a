/**
 * Real `wn` processes of several agents race for one task, and some are killed. Exactly one agent
 * must have the task in the end, and all others are told who. Meanwhile another holder is paused
 * until its claim has expired and someone else has the task. Its later writes must be refused.
 */
import assert from 'node:assert/strict';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { finished, onlyDocument, startWn, type Document } from '../../support/program.js';
import type { Device } from '../../support/device.js';
import { Seeded } from '../../sim/random.js';
import { eventually } from '../../support/anchor.js';
import { AnchorGroup } from '../support/anchorgroup.js';

const AGENTS = 5;
const RACERS_PER_AGENT = 4;
const TASK = 'tasks/1.md';
const HELD_TASK = 'tasks/2.md';
const LEASE_SECONDS = 6;
/** Most of the time before this is spent starting the process. */
const KILL_FROM_MS = 60;
const KILL_TO_MS = 900;
const RACE_MS_MAX = 120_000;
const TRIES_MAX = 10;
const TIMEOUT = '60s';
const PATIENCE = ['--timeout', TIMEOUT, '--lock-timeout', TIMEOUT];

/** An agent's folder, and the device that owns its claims. */
interface Agent {
  readonly folder: Device;
  readonly device: string;
}

interface Ground {
  readonly group: AnchorGroup;
  readonly agents: readonly Agent[];
}

type Run = ((seed: number) => Promise<string>) & { readonly end: () => Promise<void> };

/**
 * Every call has one paused holder, and races until that part is done. Workspaces alternate between
 * a group of one repository and one of three anchors. `killed` is the percentage of processes to
 * kill.
 */
export function runClaims(killed = 20): Run {
  const grounds = new Map<number, Ground>();
  const races = new Map([
    [0, 0],
    [3, 0],
  ]);
  let [stopped, kills, unasked] = [0, 0, 0];
  const end = async (): Promise<void> => {
    for (const { group } of grounds.values()) await group.clear();
    grounds.clear();
  };
  const run = async (seed: number): Promise<string> => {
    const anchors = seed % 2 === 0 ? 3 : 0;
    const ground = grounds.get(anchors) ?? (await lay(anchors));
    grounds.set(anchors, ground);
    const random = new Seeded(seed);
    let isOver = false;
    const beside = outstay(ground, random.fork()).finally(() => (isOver = true));
    const racing = async (): Promise<void> => {
      do {
        const raced = await race(ground, random.fork(), killed / 100);
        kills += raced.killed;
        unasked += raced.unasked;
        races.set(anchors, (races.get(anchors) ?? 0) + 1);
      } while (!isOver);
    };
    // The races and the paused holder must end before the setup may be removed.
    for (const end of await Promise.allSettled([racing(), beside])) {
      if (end.status === 'rejected') throw end.reason;
    }
    stopped += 1;
    return (
      `${races.get(0)} races in a group of one and ${races.get(3)} in one of three, of ` +
      `${AGENTS * RACERS_PER_AGENT} each, ${kills} killed, ${unasked} reached nobody: one winner each; ` +
      `${stopped} stopped past their time: fenced`
    );
  };
  return Object.assign(run, { end });
}

async function lay(anchors: number): Promise<Ground> {
  const group = await AnchorGroup.begin(anchors, 2);
  const { desk } = group;
  const folders = [desk];
  for (let n = 1; n < AGENTS; n++) {
    const folder = desk.in(join(group.folder, `a${n}`));
    const rights = ['--as', basename(folder.root), '--act', 'write,strong'];
    await desk.json(['clone', '.', folder.root, ...rights]);
    folders.push(folder);
  }
  const agents = folders.map(async (folder) => {
    const { result } = await folder.json(['id']);
    return { folder, device: String(result?.['device']) };
  });
  return { group, agents: await Promise.all(agents) };
}

/** Output of a process; null if it was killed. */
type End = Document | null;

interface Raced {
  readonly killed: number;
  /** Processes that timed out without reaching anyone. */
  readonly unasked: number;
}

async function race({ agents }: Ground, random: Seeded, chance: number): Promise<Raced> {
  const racing = agents.flatMap(({ folder }) =>
    Array.from({ length: RACERS_PER_AGENT }, async () => {
      const killAfterMs = random.chance(chance) ? random.int(KILL_FROM_MS, KILL_TO_MS) : null;
      return { folder, end: await claim(folder, killAfterMs) };
    }),
  );
  const ends = await Promise.all(racing);
  // Only folders whose processes heard no answer have something to settle.
  const unheard = new Set(ends.flatMap(({ folder, end }) => (isHeard(end) ? [] : [folder])));
  for (const folder of unheard) await settle(folder);
  const { owner, token } = await claimOn(agents);
  for (const { end } of ends) {
    if (end === null || !isHeard(end) || hasAskedNobody(end)) continue;
    const { code, owner: told } = (end.error ?? {}) as Record<string, unknown>;
    if (end.ok) assert.equal(end.result?.['token'], token, 'two have won');
    else assert.deepEqual([code, told], ['conflict', owner], end.error?.message);
  }
  const holder = agents.find(({ device }) => device === owner);
  assert.ok(holder !== undefined, `nobody is ${owner}`);
  await release(holder, token);
  const killed = ends.filter(({ end }) => end === null).length;
  return { killed, unasked: ends.filter(({ end }) => hasAskedNobody(end)).length };
}

function hasAskedNobody(end: End): boolean {
  return end?.error?.code === 'no_quorum';
}

function isHeard(end: End): boolean {
  return end !== null && end.error?.code !== 'unknown_outcome';
}

/** Returns the task's current owner according to the group. */
async function claimOn([one]: readonly Agent[]): Promise<{ owner: string; token: number }> {
  const { result } = (await one?.folder.json(['show', TASK, '--strong', ...PATIENCE])) ?? {};
  assert.ok(result?.['claim'] !== undefined, 'nobody has won');
  return result['claim'] as { owner: string; token: number };
}

/** Holds a task, is paused until another agent has it, then continues as if nothing had happened. */
async function outstay({ agents }: Ground, random: Seeded): Promise<void> {
  const [late, next, third] = random.shuffle(agents) as [Agent, Agent, Agent];
  for (let tries = 1; !(await oversleeps(late, next, third)); tries++) {
    assert.ok(tries < TRIES_MAX, 'nobody hears in time that he has it');
    await settle(late.folder);
  }
}

/** Returns false if the holder didn't learn in time whether it has the task. */
async function oversleeps(late: Agent, next: Agent, third: Agent): Promise<boolean> {
  const { root, home } = late.folder;
  const command = ['--', 'sh', '-c', 'echo "token=$WN_TOKEN"; exec sleep 60'];
  const line = ['claim', HELD_TASK, '--for', `${LEASE_SECONDS}s`, ...PATIENCE, ...command];
  const env = { WN_HOME: home };
  const holder = startWn(['-C', root, ...line], { env, timeoutMs: RACE_MS_MAX });
  const ended = finished(holder);
  try {
    const token = await tokenSaid(holder);
    if (token === null) {
      const { status, stderr } = await ended;
      // The previous attempt's claim may still be active.
      assert.ok(status === 13 || status === 14, stderr);
      return false;
    }
    holder.kill('SIGSTOP');
    await new Promise((resolve) => setTimeout(resolve, 1_000 * LEASE_SECONDS));
    const take = ['--json', 'claim', HELD_TASK, ...PATIENCE];
    const taken = await eventually('the end of his time', async () => {
      const { ok, result } = onlyDocument((await next.folder.run(take)).stdout);
      return ok && result;
    });
    holder.kill('SIGCONT');
    const write = ['set', HELD_TASK, 'status=late', ...PATIENCE, '--token', token];
    for (const { folder } of [late, third]) await folder.refuses(write, 14, 'fenced');
    const { status, stderr } = await ended;
    assert.equal(status, 14, stderr);
    await release(next, Number(taken['token']));
    return true;
  } finally {
    holder.kill('SIGKILL');
  }
}

async function tokenSaid(holder: ReturnType<typeof startWn>): Promise<string | null> {
  for await (const line of createInterface({ input: holder.stdout })) {
    const [, token] = /^token=(\d+)$/.exec(line) ?? [];
    if (token !== undefined) return token;
  }
  return null;
}

async function claim(agent: Device, killAfterMs: number | null): Promise<End> {
  const line = ['-C', agent.root, '--json', 'claim', TASK, ...PATIENCE];
  const child = startWn(line, { env: { WN_HOME: agent.home }, timeoutMs: RACE_MS_MAX });
  const timer = killAfterMs === null ? null : setTimeout(() => child.kill('SIGKILL'), killAfterMs);
  const { signal, stdout } = await finished(child);
  if (timer !== null) clearTimeout(timer);
  return signal === null ? onlyDocument(stdout) : null;
}

/**
 * Releases the task. Repeats the request without an answer, since the release may already have
 * happened.
 */
function release({ folder }: Agent, token: number): Promise<true> {
  return eventually(
    `the release of ${token}`,
    async () => {
      const line = ['--json', 'release', '--token', String(token), ...PATIENCE];
      const { ok, error } = onlyDocument((await folder.run(line)).stdout);
      return ok || error?.code === 'fenced';
    },
    RACE_MS_MAX,
  );
}

/** Asks for the results of claims whose processes never heard an answer. */
async function settle(agent: Device): Promise<void> {
  for (;;) {
    const { stdout } = await agent.run(['--json', 'commit', '--resume', ...PATIENCE]);
    const { ok, error } = onlyDocument(stdout);
    if (ok) return;
    // The paused holder works in these folders, too, and its open requests must be fenced.
    assert.match(String(error?.code), /^(conflict|fenced)$/, error?.message);
  }
}
