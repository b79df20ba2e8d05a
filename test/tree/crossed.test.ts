/**
 * Two people change the same files and folders concurrently. Every pair of acts has a folder of its
 * own, and a device makes all of its changes in one commit.
 */
import assert from 'node:assert/strict';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { overriddenOwnChanges } from '../../src/tree/conflicts/overridden.js';
import type { SimFiles } from '../sim/files.js';
import { checkAgreement, settle, treeOf } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { Ledger } from '../simulation/ledger.js';
import { World } from '../simulation/world.js';

/** Acts in the folder `top`, which holds `d/a` and `d/b`. */
const ACTS = {
  nothing: () => undefined,
  'edits a': (files, top, who) =>
    files.overwrite(`${top}/d/a`, `${files.text(`${top}/d/a`)}${who}\n`),
  'makes a executable': (files, top) => files.chmod(`${top}/d/a`, true),
  'renames a': (files, top, who) => files.move(`${top}/d/a`, `${top}/d/a of ${who}`),
  'moves a out': (files, top, who) => files.move(`${top}/d/a`, `${top}/a out by ${who}`),
  'moves a away': (files, top, who) => {
    files.mkdir(`${top}/away of ${who}`);
    files.move(`${top}/d/a`, `${top}/away of ${who}/a`);
  },
  'deletes a': (files, top) => files.rm(`${top}/d/a`),
  'renames d': (files, top, who) => files.move(`${top}/d`, `${top}/d of ${who}`),
  'deletes d': (files, top) => files.rm(`${top}/d`),
  'adds to d': (files, top, who) =>
    files.save(`${top}/d/new of ${who}`, `new in ${top} by ${who}\n`),
} satisfies Record<string, (files: SimFiles, top: string, who: string) => void>;
type Act = keyof typeof ACTS;
const NAMES = Object.keys(ACTS) as readonly Act[];

const PLACES: readonly Act[] = ['renames a', 'moves a out', 'moves a away'];
const TOUCHES: readonly Act[] = ['edits a', 'makes a executable', ...PLACES];

/** The remaining files of `a` and `b`, and the conflicts; the same for either order of the acts. */
function expected(one: Act, other: Act): readonly [files: string, conflicts: string] {
  const pair = [one, other];
  const [first, second] = pair.toSorted((x, y) => rank(x) - rank(y)) as [Act, Act];
  if (first === 'deletes d') {
    if (second === 'renames d') return ['ab', 'delete'];
    if (second === 'adds to d') return ['', 'delete'];
    return TOUCHES.includes(second) ? ['a', 'delete'] : ['', ''];
  }
  if (first === 'deletes a') return TOUCHES.includes(second) ? ['ab', 'delete'] : ['b', ''];
  const isMovedTwice =
    pair.every((act) => PLACES.includes(act)) || pair.every((act) => act === 'renames d');
  return ['ab', isMovedTwice ? 'move' : ''];
}

function rank(act: Act): number {
  return act === 'deletes d' ? 0 : act === 'deletes a' ? 1 : 2;
}

describe('two who change the same files and folders', () => {
  for (const late of ['nobody', 'ann', 'bea'] as const) {
    it(`come to the same tree, with all work in it; ${late} has not committed when the other's arrives`, async () => {
      const world = await World.begin(7, 2);
      const [ann, bea] = [world.device(0), world.device(1)];
      const tops = NAMES.flatMap((one, at) =>
        NAMES.slice(at).map((other, index) =>
          index % 2 === 0 ? ([one, other] as const) : ([other, one] as const),
        ),
      );
      const nameOf = (index: number): string => `${index}`;
      for (const index of tops.keys())
        for (const name of ['a', 'b'])
          ann.files.save(`${nameOf(index)}/d/${name}`, `${name} of ${index}\nsecond line\nthird\n`);
      await commit(world, ann);
      await world.sync(ann, bea);
      for (const [index, [one, other]] of tops.entries()) {
        ACTS[one](ann.files, nameOf(index), 'ann');
        ACTS[other](bea.files, nameOf(index), 'bea');
      }
      if (late !== 'ann') await commit(world, ann);
      if (late !== 'bea') await commit(world, bea);
      await world.sync(bea, ann);
      await settle(world);
      await checkAgreement(world, new Ledger());
      const texts = Object.entries(treeOf(ann.files));
      for (const [index, [one, other]] of tops.entries()) {
        const found = ['a', 'b'].filter((name) =>
          texts.some(([, text]) => text.includes(`${name} of ${index}\\n`)),
        );
        const conflicts = listConflicts(ann.replica, [nameOf(index)]).map(({ kind }) => kind);
        const what = `${late} late: ann ${one}, bea ${other}`;
        assert.deepEqual([found.join(''), conflicts.join()], expected(one, other), what);
        const told = [ann, bea].map(({ replica }) =>
          overriddenOwnChanges(replica).filter(({ path }) => path.startsWith(`${index}/`)),
        );
        const [toAnn, toBea] = told.map((all) => all.map(({ kind }) => kind).join());
        const inVain = (act: Act): boolean => act.startsWith('deletes');
        // Of two moves, the later one stands, and its author isn't told.
        const isAnns = inVain(one) || (!inVain(other) && toAnn !== '');
        const [loser, winner] = isAnns ? [toAnn, toBea] : [toBea, toAnn];
        const ofTree = conflicts.filter((kind) => kind !== 'text');
        assert.deepEqual([loser, winner], [ofTree.join(), ''], `told: ${what}`);
      }
    });
  }
});

async function commit(world: World, { work }: Device): Promise<void> {
  world.passTime();
  await work.commit({ message: null });
  world.passTime();
}
