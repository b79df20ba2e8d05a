/**
 * What a key can read and write is what `wn member list` shows. The admin Ben lets a device in by each
 * way. Then he is removed or demoted, or his laptop is stolen.
 */
import assert from 'node:assert/strict';
import { rounds } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';
import { listedAccess, SERVER, Team, type Access } from './team.js';

/**
 * `device`: one of Ben's, with his role. `below`: rests on the right of his laptop. `named`: stays,
 * because wn can't know who has it, or because it is a server; the command must name it.
 */
type Standing = 'device' | 'below' | 'named';

interface WayIn {
  /** That of the machine which it lets in. */
  readonly name: string;
  /** Its standing if it is used before `wn member init`, and after. Null if it needs members. */
  readonly before: Standing | null;
  readonly after: Standing;
  readonly use: (team: Team, ben: SimMachine, name: string) => Promise<unknown>;
}

const WAYS: readonly WayIn[] = [
  {
    ...{ name: 'cloned', before: 'named', after: 'named' },
    use: ({ world }, _ben, name) => world.machine(name).ok('clone', SERVER, '.', '--grant'),
  },
  {
    ...{ name: 'hosted', before: 'named', after: 'named' },
    use: (team, ben, name) => ben.ok('clone', '.', `${team.host(name).name}:${name}`),
  },
  {
    // `wn member init` is told that this one is Ben's.
    ...{ name: 'paired', before: 'device', after: 'device' },
    use: (team, ben, name) => team.pair(name, ben, ['--own']),
  },
  {
    ...{ name: 'limited', before: 'named', after: 'below' },
    use: (team, ben, name) => team.pair(name, ben, ['--act', 'write']),
  },
  {
    ...{ name: 'ticketed', before: 'named', after: 'below' },
    use: (team, ben, name) => team.admit(name, ben, 'invite'),
  },
  {
    ...{ name: 'granted', before: 'named', after: 'below' },
    use: async ({ world, anchor }, ben, name) => {
      const { request } = await world.machine(name).ok('request');
      await ben.ok('cap', 'grant', request, '--via', anchor);
      await world.machine(name).ok('clone', anchor, '.');
    },
  },
  {
    ...{ name: 'agent', before: 'below', after: 'below' },
    use: ({ world }, ben, name) => ben.ok('clone', '.', world.machine(name).folder, '--as', name),
  },
  {
    ...{ name: 'phone', before: 'below', after: 'below' },
    use: (team, ben, name) => team.signIn(name, ben),
  },
  {
    ...{ name: 'invited', before: null, after: 'device' },
    use: (team, ben, name) => team.admit(name, ben, 'member', 'invite'),
  },
  {
    // A device of Ben's that also has a ticket of Ann's, which doesn't rest on his right.
    ...{ name: 'twice', before: null, after: 'device' },
    use: async (team, ben, name) => {
      await team.admit(name, ben, 'member', 'invite');
      await team.admit(name, team.ann, 'invite');
    },
  },
];

interface Ending {
  readonly argv: readonly string[];
  /** What Ben's laptop, and his other devices, can do afterwards. */
  readonly laptop: Access;
  readonly device: Access;
}

const ENDINGS: Readonly<Record<string, Ending>> = {
  removal: { argv: ['member', 'remove', 'ben'], laptop: 'none', device: 'none' },
  demotion: { argv: ['member', 'set', 'ben', '--role', 'reader'], laptop: 'read', device: 'read' },
  theft: { argv: ['device', 'revoke', 'ben'], laptop: 'none', device: 'write' },
};

/** The first three have each ending and each time. */
const CROSS = [
  ['after', 'removal'],
  ['before', 'theft'],
  ['after', 'demotion'],
  ['before', 'removal'],
  ['after', 'theft'],
  ['before', 'demotion'],
] as const;

async function hireBen(team: Team, time: 'before' | 'after'): Promise<SimMachine> {
  const { ann } = team;
  const act = 'write,strong,delegate,admin';
  if (time === 'before') return team.admit('ben', ann, 'invite', '--act', act, '--expires', '0');
  await ann.ok('member', 'init', '--yes');
  return team.admit('ben', ann, 'member', 'add', 'ben', '--role', 'admin');
}

describe('each way in', () => {
  for (const [time, endingName] of CROSS.slice(0, rounds(CROSS.length, 3))) {
    it(`gives what the list shows, if used ${time} wn member init, after a ${endingName}`, () =>
      inWorld(async (world) => {
        const team = await Team.found(world);
        const { ann } = team;
        const ending = ENDINGS[endingName]!;
        const ben = await hireBen(team, time);
        await ann.ok('sync');
        const accessOf = { device: ending.device, below: 'none', named: 'write' } as const;
        const expected = new Map<SimMachine, Access>([[ben, ending.laptop]]);
        for (const { name, use, [time]: standing } of WAYS) {
          if (standing === null) continue;
          await use(team, ben, name);
          expected.set(world.machine(name), accessOf[standing]);
        }
        const machines = [...expected.keys()];
        await ann.ok('sync');
        for (const machine of machines) await team.connect(machine);
        await ann.ok('sync');
        if (time === 'before')
          await ann.ok('member', 'init', '--yes', '--person', 'ben=ben,paired');
        const keys = new Map<SimMachine, string>();
        for (const machine of machines) keys.set(machine, await team.keyOf(machine));
        const byName = (access: (machine: SimMachine) => unknown): object =>
          Object.fromEntries(machines.map((one) => [one.name, access(one)]));
        const listed = async (): Promise<object> => {
          const list = await ann.ok('member', 'list');
          return byName((one) => listedAccess(list, keys.get(one)!));
        };
        assert.deepEqual(
          await listed(),
          byName(() => 'write'),
        );

        const said = await ann.text(...ending.argv);
        for (const { name, [time]: standing } of WAYS)
          if (standing === 'named') assert.match(said, new RegExp(`can’t know .*\\b${name}\\b`));
        const shown = await listed();
        assert.deepEqual(
          shown,
          byName((one) => expected.get(one)),
        );
        for (const place of team.places.keys()) {
          const found = await team.tryAt(place, machines);
          assert.deepEqual({ [place]: byName((one) => found.get(one)) }, { [place]: shown });
        }
      })).timeout(600_000);
  }
});
