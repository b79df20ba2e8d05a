/** Programs that save through a temporary name, and pause so long that `wn up` scans between their steps. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';

/** The new version's name until it takes the document's, and the name to which the old one may go. */
const PROGRAMS: Record<string, readonly [document: string, temporary: string, aside: string]> = {
  Excel: ['sums.xlsx', '7A3B1000', '5C1D22F0.tmp'],
  'Excel, with no ending on either name': ['sums.xls', '7A3B1000', '5C1D22F0'],
  Word: ['letter.docx', '~WRD0001.tmp', '~WRL0002.tmp'],
  LibreOffice: ['letter.odt', 'lu1234abcd.tmp', 'letter.bak'],
  Photoshop: ['photo.psd', 'psA1B2.tmp', 'psC3D4.tmp'],
  GIMP: ['photo.xcf', '.goutputstream-X7KQ2Z', 'photo.xcf~'],
  macOS: ['talk.key', 'talk.key.sb-1a2b3c4d-AbCdEf/talk.key', 'talk.key.sb-1a2b3c4d-GhIjKl'],
  KeePass: ['vault.bin', 'vault.bin.tmp', 'vault.bin.old'],
};

/** The order of the steps. Each program is tried with each. */
const WAYS = [
  ['write', 'rename'],
  ['write', 'putAside', 'rename', 'removeAside'],
  ['write', 'remove', 'rename'],
] as const;

describe('a save of a binary file under wn up', () => {
  for (const [program, [document, temporary, aside]] of Object.entries(PROGRAMS)) {
    it(`is an edit if it is made as by ${program}`, () =>
      inWorld(async (world) => {
        const desk = world.machine('desk');
        let version = '\0first';
        desk.write(document, version);
        await desk.ok('init', '--no-recovery-key');
        await desk.ok('commit', '-m', 'start');
        const { id } = await desk.ok('show', document);
        desk.reportsSaves = true;
        await desk.serve('up', '--foreground');
        const steps = {
          write: () => desk.write(temporary, (version += ' and more')),
          rename: () => desk.rename(temporary, document),
          putAside: () => desk.rename(document, aside),
          removeAside: () => desk.remove(aside),
          remove: () => desk.remove(document),
        };
        for (const way of WAYS) {
          // The pause comes after each step alone, and then after all of them.
          for (const paused of [...way, 'all']) {
            for (const step of way) {
              steps[step]();
              if (paused === step || paused === 'all') await world.advance(1_000);
            }
            await world.advance(1_000);
            const what = `${way.join(', ')}, with a pause after ${paused}`;
            assert.deepEqual((await desk.ok('status')).changes, [], what);
            assert.equal((await desk.ok('show', document)).id, id, what);
          }
        }
      }));
  }
});
