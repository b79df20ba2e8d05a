/** Each condition of a remote, with each command that sends work there. None may claim too much. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { sample } from '../support/seed.js';
import { loadWorld, type PlantedFault } from '../world/load.js';
import { MB, noise } from '../world/room/support.js';
import type { SimCommand, SimMachine, SimWorld } from '../world/world.js';

const HOUR_MS = 3_600_000;
const FILE_BYTES = 0.3 * MB;

/** No command makes a commit that a sound anchor refuses, so these refuse one with this message. */
const UNWANTED = 'unwanted';
const REFUSING_ANCHORS: PlantedFault = {
  file: 'repo/runs.ts',
  pattern: 'const decision = intake.decide(commit);',
  replacement: `if (replica.ports.isBare && Buffer.from(payload).includes('${UNWANTED}'))
    throw new WnError('invalid', 'a planted refusal'); $&`,
};

async function inWorldWithRefusals(test: (world: SimWorld) => Promise<void>): Promise<void> {
  const world = (await loadWorld(REFUSING_ANCHORS))();
  await test(world).finally(() => world.dispose());
}

/** Ann and Ben meet only at the anchor on `host`. */
interface Team {
  readonly world: SimWorld;
  readonly ann: SimMachine;
  readonly ben: SimMachine;
  readonly host: SimMachine;
  readonly anchor: Awaited<ReturnType<SimMachine['serveAnchor']>>;
}

async function startTeam(world: SimWorld): Promise<Team> {
  const [ann, ben, host] = [world.machine('ann'), world.machine('ben'), world.machine('host')];
  for (const round of [1, 2]) ann.write(`secret${round}.md`, `Secret ${round}.\n`);
  ann.write('task.md', '---\nplan: none\n---\n');
  await ann.ok('init');
  await ann.ok('commit', '-m', 'start');
  const anchor = await host.serveAnchor();
  await ann.ok('anchors', 'add', anchor.address);
  await ann.ok('member', 'init', '--yes');
  const team = { world, ann, ben, host, anchor };
  await addMember(team, 'ben');
  return team;
}

async function addMember({ world, ann }: Team, name: string, ...flags: string[]): Promise<void> {
  const invitation = join(world.root, `for-${name}`);
  await ann.ok('member', 'add', name, '--out', invitation);
  await world.machine(name).ok('join', invitation, '.', ...flags);
  for (const each of [world.machine(name), ann]) await each.ok('sync');
}

const CONDITIONS: Record<string, (team: Team) => unknown> = {
  'is sound': () => undefined,
  'is away': ({ anchor }) => anchor.stop(),
  async 'refuses the login'({ anchor, host }) {
    await anchor.stop();
    const { device } = await host.ok('id');
    const [{ workspace }] = (await host.ok('anchor', 'list', '--root', 'root')).workspaces;
    await host.ok('anchor', 'remove', workspace, '--root', 'root', '--yes');
    host.write('root/anchor.json', JSON.stringify({ owners: [device] }));
    await host.serveAnchor();
  },
  async 'refuses a commit'({ ann }) {
    ann.write('other.md', 'Other.\n');
    await ann.ok('commit', '-m', UNWANTED);
  },
  async 'lacks a decision'({ world, ann, anchor, host }) {
    const others = [
      await world.machine('a2').serveAnchor(),
      await world.machine('a3').serveAnchor(),
    ];
    for (const { address } of others) await ann.ok('anchors', 'add', address);
    await anchor.stop();
    await ann.ok('set', 'task.md', 'plan=go', '--strong');
    for (const other of others) await other.stop();
    await host.serveAnchor();
  },
  'has a slow clock'({ world, host }) {
    world.jump(2 * HOUR_MS);
    host.clock.jump(-2 * HOUR_MS);
  },
  async 'has no room'({ anchor, host }) {
    await anchor.stop();
    host.write('root/anchor.json', JSON.stringify({ quota: '0.2MB' }));
    await host.serveAnchor();
  },
};

interface Row {
  /** Runs while the remote is still sound. */
  readonly prepare?: (team: Team) => Promise<unknown>;
  readonly run: (team: Team, round: number) => Promise<SimCommand>;
  /** True if the command promises only commits, and not the content of large files. */
  readonly sendsOnlyCommits?: true;
}

async function ended(machine: SimMachine, ...argv: string[]): Promise<SimCommand> {
  const command = machine.start(...argv);
  assert.notEqual((await command.wait()).failure?.code, 'usage', command.output);
  return command;
}

async function forAWhile(machine: SimMachine, ...argv: string[]): Promise<SimCommand> {
  const command = machine.start(...argv);
  await machine.world.advance(10_000);
  await command.stop();
  return command;
}

const UP = ['up', '--foreground', '--listen', '127.0.0.1:5001'];

const COMMANDS: Record<string, Row> = {
  sync: { run: ({ ann }) => ended(ann, 'sync') },
  'a scheduled run': { run: ({ ann }) => ended(ann, 'schedule', 'run') },
  up: { run: ({ ann }) => forAWhile(ann, ...UP) },
  'anchors add': { run: ({ ann, anchor }) => ended(ann, 'anchors', 'add', anchor.address) },
  'member add': {
    run: ({ ann, world }, round) =>
      ended(ann, 'member', 'add', `new${round}`, '--out', join(world.root, `new${round}`)),
  },
  'device revoke': {
    async prepare(team) {
      for (const name of ['old1', 'old2']) await addMember(team, name);
    },
    run: ({ ann }, round) => ended(ann, 'device', 'revoke', `old${round}`),
    sendsOnlyCommits: true,
  },
  purge: {
    run: ({ ann }, round) => ended(ann, 'purge', `secret${round}.md`, '--yes'),
    sendsOnlyCommits: true,
  },
  'tag --wait': {
    async prepare(team) {
      await team.ann.ok('tag', 'live');
      await addMember(team, 'web', '--config', 'receive.tag=live');
      team.world.machine('web').start('sync', '--follow');
    },
    run: ({ ann }) => ended(ann, 'tag', '--force', 'live', '--wait', '10s'),
  },
};

/** All pairs take over a minute. Usual runs take each command only where a failure is easiest to miss. */
function commandsFor(condition: string): readonly [string, Row][] {
  const isSubtle = condition === 'has a slow clock' || condition === 'has no room';
  return sample(Object.entries(COMMANDS), ([name]) => isSubtle || name === 'sync');
}

/** `wn up` and a schedule go on after a failure, so their words count, too. */
const TROUBLE = /warning|can’t|holds back|no room|no right|no connection|refuse/;

function reportsDelivery({ answer, output }: SimCommand): boolean {
  return [0, 143].includes(answer!.exit) && !TROUBLE.test(output);
}

async function passesCheck(machine: SimMachine): Promise<boolean> {
  return (await machine.run('status', '--check')).exit === 0;
}

describe('what a command says about an exchange', () => {
  for (const [condition, cause] of Object.entries(CONDITIONS))
    for (const [name, { prepare, run, sendsOnlyCommits }] of commandsFor(condition))
      it(`is true for ${name}, if the remote ${condition}`, () =>
        inWorldWithRefusals(async (world) => {
          const team = await startTeam(world);
          const { ann, ben } = team;
          await prepare?.(team);
          await cause(team);
          ann.write('note.md', 'New.\n');
          ann.write('film.mp4', noise('film', FILE_BYTES));
          await ann.ok('commit', '-m', 'work');
          for (const round of [1, 2]) {
            const command = await run(team, round);
            const said = `run ${round} ended with ${command.answer?.exit}: ${command.output}`;
            await ben.run('pull');
            const hasAll = ben.has('note.md') && ben.has('film.mp4');
            const hasArrived = sendsOnlyCommits ? ben.has('note.md') : hasAll;
            assert.ok(hasArrived || !reportsDelivery(command), `the work is missing, but ${said}`);
            if (condition === 'is sound') assert.ok(reportsDelivery(command), said);
            assert.equal(await passesCheck(ann), hasAll, `status --check is wrong after ${said}`);
          }
        }));

  // A job keeps no copy, so only its exit code can tell.
  for (const [condition, cause] of Object.entries(CONDITIONS))
    it(`is true for a job’s commit, if the remote ${condition}`, () =>
      inWorldWithRefusals(async (world) => {
        const team = await startTeam(world);
        const [ci, ticket] = [world.machine('ci'), join(world.root, 'ticket')];
        await team.ann.ok('member', 'add', 'ci', '--ci', '--out', ticket);
        await cause(team);
        for (const round of [1, 2]) {
          const value = `${condition === 'refuses a commit' ? UNWANTED : 'build'}${round}`;
          const { answer, output } = await ended(
            ci,
            'set',
            'task.md',
            `by=${value}`,
            '--ticket',
            ticket,
          );
          await team.ben.run('pull');
          assert.equal(answer!.exit === 0, team.ben.read('task.md').includes(value), output);
          if (condition === 'is sound') assert.equal(answer!.exit, 0, output);
        }
      }));
});

describe('a commit that a remote holds back', () => {
  it('counts until the remote has taken it, also after a pull', () =>
    inWorldWithRefusals(async (world) => {
      const team = await startTeam(world);
      const { ann, ben, host } = team;
      await CONDITIONS['has a slow clock']!(team);
      ann.write('note.md', 'New.\n');
      await ann.partly('sync', '-m', 'work');
      await ann.partly('push');
      await ann.ok('pull');
      assert.equal(await passesCheck(ann), false);
      await ben.ok('sync');
      host.clock.jump(2 * HOUR_MS);
      for (const each of [ann, ben]) await each.ok('sync');
      assert.deepEqual([await passesCheck(ann), ben.has('note.md')], [true, true]);
    }));

  for (const argv of [UP, ['sync', '--follow']])
    it(`comes and goes in the status while wn ${argv[0]} stays connected`, () =>
      inWorldWithRefusals(async (world) => {
        const team = await startTeam(world);
        const { ann, ben, host } = team;
        await CONDITIONS['has a slow clock']!(team);
        ann.start(...argv);
        await world.advance(5_000);
        ann.write('note.md', 'New.\n');
        await ann.ok('commit', '-m', 'work');
        for (const ms of [5_000, 60_000]) {
          await world.advance(ms);
          assert.equal(await passesCheck(ann), false);
        }
        host.clock.jump(2 * HOUR_MS);
        await ben.ok('sync');
        assert.ok(ben.has('note.md'));
        await world.advance(5_000);
        assert.equal(await passesCheck(ann), true, await ann.text('status'));
      }));
});
