/** Two devices under `wn up` change one thing from the same value, and both run `wn commit --strong`. */
import assert from 'node:assert/strict';
import { rounds } from '../support/seed.js';
import { filesOn, shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

const card = (owner: string): string => `---\nowner: ${owner}\n---\nText.\n`;
const line = (name: string): string => `Written by ${name}.\n`;

interface Thing {
  readonly ending: string;
  readonly content: (name: string) => string;
  /** How the file is committed before the race; undefined for a new file. */
  readonly start?: readonly string[];
}

const THINGS: Record<string, Thing> = {
  'a strong field': { ending: 'md', content: card, start: ['--strong'] },
  'an ordinary field': { ending: 'md', content: card, start: [] },
  'a strong field, to one value': {
    ending: 'md',
    content: (name) => card(name === 'nobody' ? name : 'all'),
    start: ['--strong'],
  },
  'a strong text': { ending: 'txt', content: line, start: ['--strong'] },
  'an ordinary text': { ending: 'txt', content: line, start: [] },
  'a binary file': { ending: 'bin', content: (name) => `\0${name}`, start: [] },
  'a strong binary file': { ending: 'bin', content: (name) => `\0${name}`, start: ['--strong'] },
  'a new file': { ending: 'md', content: card },
};

/**
 * `a` and `b` save on Ann's and Ben's device, `A` and `B` start their strong commits, `!` waits for
 * those, and `.` lets autosaves and arrivals happen. `[` and `]` cut Ben off and bring him back.
 */
const ORDERS = [
  'abAB!',
  'ab.AB!',
  'ab.A!.B!',
  'ab.B!A!',
  'abA!B!',
  '[ab.A!]B!',
  '[ab.A!].B!',
  '[aA!b.].B!',
];
/** Ben's editor still has the first version when Ann's autosave arrives. */
const OVERWRITING_ORDERS = ['a.b.A!.B!', 'a.b.B!.A!'];

async function devicesUnderUp(world: SimWorld): Promise<readonly [SimMachine, SimMachine]> {
  const [desk, ben] = [world.machine('desk'), world.machine('ben')];
  desk.write('plan.md', 'Plan.\n');
  await shareFolder(world, 'anchor', [ben]);
  for (const each of [desk, ben]) each.start('up', '--foreground', '--listen', '127.0.0.1:5000');
  await world.advance(2_000);
  return [desk, ben];
}

async function race(world: SimWorld, order: string, save: (machine: SimMachine) => void) {
  const [ann, ben] = [world.machine('desk'), world.machine('ben')];
  const commands = new Map<SimMachine, ReturnType<SimMachine['start']>>();
  for (const step of order) {
    const machine = step.toLowerCase() === 'a' ? ann : ben;
    if ('ab'.includes(step)) save(machine);
    else if ('AB'.includes(step)) commands.set(machine, machine.start('commit', '--strong'));
    else if (step === '!') for (const command of commands.values()) await command.wait();
    else if (step === '[') for (const other of ['anchor', 'desk']) world.network.cut('ben', other);
    else if (step === ']') world.network.heal();
    else await world.advance(2_000);
  }
  const ends = [];
  for (const [machine, command] of commands) ends.push({ machine, ...(await command.wait()) });
  await world.advance(2_000);
  return ends.sort((a, b) => a.exit - b.exit);
}

describe('a race of strong commits under wn up', function () {
  for (const [kind, [what, { ending, content, start }]] of Object.entries(THINGS).entries()) {
    it(`for ${what} has one winner, and both choices of the loser work`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await devicesUnderUp(world);
        const all = [...ORDERS, ...(start?.length === 0 ? OVERWRITING_ORDERS : [])];
        // Each thing begins at another order, so that a third of the rounds still has every order.
        const first = (2 * kind) % all.length;
        const orders = [...all.slice(first), ...all.slice(0, first)].slice(0, rounds(all.length));
        for (const [round, order] of orders.entries()) {
          const path = `${round}.${ending}`;
          if (start !== undefined) {
            ann.write(path, content('nobody'));
            await ann.ok('commit', ...start);
            await world.advance(2_000);
          }
          const [winner, loser] = await race(world, order, (machine) =>
            machine.write(path, content(machine.name)),
          );
          const about = `${order}: ${winner?.failure?.message}; ${loser?.failure?.message}`;
          assert.deepEqual([winner?.exit, loser?.exit], [0, 14], about);
          assert.equal(winner!.machine.read(path), content(winner!.machine.name), about);
          assert.equal((await loser!.machine.run('commit', '--strong')).exit, 14, about);

          const keeps = (round + kind) % 2 === 0;
          // If both autosaves have arrived, their conflict refuses the commit before it can lose.
          const choice = keeps
            ? /to keep (?:yours|the file’s version): wn ([^;]*)/
            : /to take (?:theirs|the other): wn ([^;]*)/;
          const [, command = ''] = choice.exec(loser!.failure?.hint ?? '') ?? [];
          await loser!.machine.ok(...command.replaceAll("'", '').split(' '));
          const steps = loser!.failure?.hint?.replace(
            ' run this command again',
            ': wn commit --strong',
          );
          const again = /then: wn (commit --strong.*)$/.exec(steps ?? '')?.[1];
          if (again !== undefined) await loser!.machine.ok(...again.split(' '));
          await world.advance(2_000);
          const after = `${order}, wn ${command}`;
          assert.deepEqual(filesOn(ann), filesOn(ben), after);
          assert.equal(ann.read(path), content((keeps ? loser : winner)!.machine.name), after);
          for (const machine of [ann, ben]) {
            assert.deepEqual((await machine.ok('conflicts')).items, [], after);
            assert.equal((await machine.ok('commit', '--strong')).commit, null, after);
          }
        }
        assert.equal(Object.keys(filesOn(ann)).length, 1 + orders.length);
      }));
  }
});

describe('the loser of a race for a new file', () => {
  it('can still take theirs after a sync that commits', () =>
    inWorld(async (world) => {
      const [ann, ben] = [world.machine('desk'), world.machine('ben')];
      ann.write('plan.md', 'Plan.\n');
      await shareFolder(world, 'anchor', [ben]);
      for (const machine of [ann, ben]) machine.write('new.md', card(machine.name));
      await ann.ok('commit', '--strong');
      const follow = (hint = '') =>
        ben.run(.../to take theirs: wn ([^;\n]*)/.exec(hint)![1]!.replaceAll("'", '').split(' '));
      const { failure } = await ben.run('commit', '--strong');
      assert.equal((await ben.run('sync', '--commit')).exit, 3);
      assert.equal((await follow(failure?.hint)).exit, 0);
      for (const machine of [ben, ann]) await machine.ok('sync');
      assert.deepEqual(filesOn(ben), filesOn(ann));
      assert.deepEqual(Object.keys(filesOn(ben)).sort(), ['new.md', 'plan.md']);
      assert.deepEqual((await ben.ok('conflicts')).items, []);
    }));
});

describe('a deleted file that returns under wn up', () => {
  async function deleteTask(world: SimWorld, meanwhile?: (ben: SimMachine) => void) {
    const [ann, ben] = await devicesUnderUp(world);
    ann.write('task.md', card('desk'));
    await ann.ok('commit');
    await world.advance(2_000);
    meanwhile?.(ben);
    await ann.ok('rm', 'task.md');
    await world.advance(2_000);
    return [ann, ben] as const;
  }

  it('gets the edit of a device that was away', () =>
    inWorld(async (world) => {
      const [ann, ben] = await deleteTask(world, (away) => {
        for (const other of ['anchor', 'desk']) world.network.cut('ben', other);
        away.write('task.md', card('ben'));
      });
      ann.write('task.md', card('desk'));
      await world.advance(2_000);
      world.network.heal();
      await world.advance(60_000);
      assert.deepEqual(filesOn(ann), filesOn(ben));
      assert.deepEqual(Object.keys(filesOn(ann)).sort(), ['plan.md', 'task.md']);
      assert.equal(ann.read('task.md'), card('ben'));
    }));

  for (const [order, owner] of [
    ['ab.A!.B!', 'ben'],
    ['ab.B!A!', 'ben'],
    ['[ab.A!].B!', 'desk'],
  ] as const)
    it(`has one winner in the race ${order}, if Ben writes the owner ${owner}`, () =>
      inWorld(async (world) => {
        const [ann] = await deleteTask(world);
        const ends = await race(world, order, (machine) =>
          machine.write('task.md', card(machine === ann ? 'desk' : owner)),
        );
        assert.deepEqual(
          ends.map(({ exit }) => exit),
          [0, 14],
        );
      }));
});
