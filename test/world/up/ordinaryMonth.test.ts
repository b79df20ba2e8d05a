/** Three people edit the notes that they see on disk. Nobody has an accident, so no guard may hold a file. */
import assert from 'node:assert/strict';
import { Seeded } from '../../sim/random.js';
import { rounds, SEED } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';

const HOUR_MS = 3_600_000;
const WORDS =
  'call order check paint book the blue spare second tent lamps printer hall soon'.split(' ');
const HELD = /left out|must wait|lacks changes of another device/;

function edit(who: SimMachine, random: Seeded, id: number): void {
  const words = () => random.shuffle(WORDS).slice(0, random.int(2, 8)).join(' ');
  const line = () => `- ${who.name} will ${words()}, item ${id}.`;
  const notes = who.files().filter((path) => /^notes\/.*\.(md|txt)$/.test(path));
  const path = random.pick(notes);
  const lines = who.read(path).trimEnd().split('\n');
  const [at, last] = [random.int(1, lines.length), Math.max(1, lines.length - 1)];
  const save = () => who.write(path, `${lines.join('\n')}\n`);
  const newPath = `notes/${id}.${random.pick(['md', 'txt'])}`;
  const edits = [
    () => (lines.push(line()), save()),
    () => (lines.splice(at, 0, line()), save()),
    () => (lines.splice(at, 1), save()),
    () => (lines.splice(at, 1, line()), save()),
    // This looks most like an old buffer, if a colleague has added the last line.
    () => (lines.splice(last, 1), lines.splice(1, 0, line()), save()),
    () => who.write(newPath, `# ${words()}\n${line()}\n${line()}\n`),
    () => who.write(`photos/${id}.jpg`, Buffer.from(random.bytes(2_000))),
    () => (notes.length > 4 && random.bool() ? who.remove(path) : who.rename(path, newPath)),
  ];
  random.pick(edits)();
}

describe('an ordinary month of three people with notes', () => {
  it('holds no file back, under cron or wn up', () =>
    inWorld(async (world) => {
      const random = new Seeded(SEED);
      const people = ['ann', 'ben', 'cy'].map((name) => world.machine(name));
      const [ann, ben, cy] = people as [SimMachine, SimMachine, SimMachine];
      for (const name of ['todo.md', 'party.md', 'shopping.txt'])
        ann.write(`notes/${name}`, '# Plans\n- Buy milk.\n- Pay the rent.\n- Water the plants.\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      for (const each of [ben, cy])
        await ann.ok('clone', '.', each.folder, '--as', each.name, '--act', 'write');
      const cron = async (who: SimMachine): Promise<void> => {
        const { exit, text } = await who.run('schedule', 'run', '--commit');
        assert.ok(exit === 0 && !HELD.test(text), `${who.name}: ${text}`);
      };

      let edits = 0;
      for (let day = 0; day < rounds(30, 3); day++) {
        const up = ben.start('up', '--foreground', '--listen', '127.0.0.1:5001');
        await world.advance(3_000);
        for (let turn = 0; turn < 4; turn++) {
          for (const who of random.shuffle(people)) {
            edit(who, random, (edits += 1));
            await world.advance(4_000);
            if (who !== ben && (turn === 3 || random.chance(0.7))) await cron(who);
          }
        }
        await world.advance(5_000);
        await up.stop();
        assert.doesNotMatch(up.output, HELD);
        for (const who of people) {
          const { clean, leftOut } = (await who.run('status')).result;
          assert.deepEqual([clean, leftOut], [true, undefined], `${who.name} on day ${day}`);
        }
        world.jump(random.pick([12, 24, 36]) * HOUR_MS);
      }
      for (const who of [ben, cy, ann, ben, cy]) await cron(who);
      const notesOf = (who: SimMachine) =>
        who.files().flatMap((path) => (path.includes('/') ? [[path, who.read(path)]] : []));
      for (const who of [ben, cy]) assert.deepEqual(notesOf(who), notesOf(ann));
    }));
});
