/** The board and the conflicts file answer a conflict of whole versions as the command does. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { updateConflictsFile } from '../../src/app/trouble/conflictsFile.js';
import { findRepository } from '../../src/app/workspace/location.js';
import { openRepositoryAt } from '../../src/app/workspace/repository.js';
import { loadConflicts, resolveConflict } from '../../src/board/cards/conflicts.js';
import { workspaceOfTwo } from '../commands/machine.js';

const plan = (time: string, food: string, room: string, door = 'blue') =>
  Buffer.from(
    `\ufeffid,value\ntime,${time}\nfood,${food}\nroom,${room}\ndoor,${door}\n`,
    'utf16le',
  );

const DOORS = {
  async 'the board'(repository, _lap, keepsFile: boolean) {
    const viewer = { repository, isGuest: false };
    const { id, conflict } = (await loadConflicts(viewer)).items[0]!;
    const { keep } = conflict.sides[keepsFile ? 0 : 1]!;
    assert.equal(keep, keepsFile ? 'theirs' : 'mine');
    await resolveConflict(viewer, id, { key: conflict.key, keep });
  },
  async 'WN-CONFLICTS.md'(repository, lap, keepsFile: boolean) {
    await updateConflictsFile(repository);
    const label = keepsFile ? 'Keep this version' : 'Take the version by lap';
    lap.write(
      'WN-CONFLICTS.md',
      lap.read('WN-CONFLICTS.md').replace(`[ ] ${label}`, `[x] ${label}`),
    );
    await updateConflictsFile(repository);
  },
};

describe('an answer to a conflict in UTF-16, after a small edit', () => {
  for (const [door, answer] of Object.entries(DOORS)) {
    for (const keepsFile of [true, false]) {
      it(`decides only the clash in ${door} (keeps the file: ${keepsFile})`, async () => {
        const { desk, lap, dispose } = await workspaceOfTwo({});
        try {
          for (const [machine, bytes, syncs] of [
            [desk, plan('noon', 'soup', 'hall'), true],
            [lap, plan('ten', 'soup', 'attic'), false],
            [desk, plan('six', 'cake', 'hall'), true],
            [lap, plan('six', 'cake', 'hall', 'green'), false],
          ] as const) {
            machine.write('plan.csv', bytes);
            await machine.ok('commit');
            if (syncs) await lap.run('sync');
          }
          const repository = await openRepositoryAt(lap.context(), findRepository(lap.folder, {}));
          await answer(repository, lap, keepsFile).finally(() => repository.close());
          const wanted = plan(keepsFile ? 'six' : 'ten', 'cake', 'attic', 'green');
          assert.equal(
            fs.readFileSync(join(lap.folder, 'plan.csv'), 'utf16le'),
            wanted.toString('utf16le'),
          );
          assert.equal((await lap.ok('conflicts')).total, 0);
        } finally {
          dispose();
        }
      });
    }
  }
});
