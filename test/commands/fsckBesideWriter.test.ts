/** `wn fsck` while another process writes: each writer runs in the middle of the check. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { checkRepository } from '../../src/app/copies/maintenance.js';
import { NO_PROGRESS } from '../../src/core/progress.js';
import { noise } from '../support/noise.js';
import { workspaceOfOne, type Machine, type Workspace } from './machine.js';

const WRITERS: Record<string, (desk: Machine) => Promise<unknown>> = {
  commits: async (desk) => {
    for (const n of [1, 2, 3]) await desk.ok('set', 'a.md', `n=${n}`);
  },
  'a strong commit': (desk) => desk.ok('set', 'a.md', 'n=1', '--strong'),
  'a purge': (desk) => desk.ok('purge', 'film.mp4', '--yes'),
  'dropping old versions': (desk) => desk.ok('gc', '--old-versions', '0'),
  'a new index': async (desk) => {
    await desk.ok('set', 'a.md', 'n=1');
    await desk.ok('reindex');
  },
};

describe('wn fsck beside a writer', () => {
  let desk: Machine;
  let dispose: Workspace['dispose'];

  beforeEach(async () => {
    // The check reports its progress after 64 KiB of commits.
    const long = noise(60_000, 0).toString('hex').replaceAll(/.{60}/g, '$&\n');
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n', 'long.txt': long }));
    await desk.ok('set', 'a.md', 'm=1', '--strong');
    for (const number of [1, 2]) {
      desk.write('film.mp4', noise(1_100_000, number));
      await desk.ok('commit');
    }
    await desk.ok('remote', 'add', 'box', `file:${join(desk.root, 'box')}`);
    await desk.ok('sync');
  });
  afterEach(() => dispose());

  async function checkWith(label: string, write: (desk: Machine) => Promise<unknown>) {
    let hasWritten = false;
    const step = async (at: string): Promise<void> => {
      if (at !== label || hasWritten) return;
      hasWritten = true;
      await write(desk);
    };
    const context = desk.context({ progress: { ...NO_PROGRESS, step } });
    const result = await checkRepository(context, {
      full: true,
      repair: false,
      acceptsLoss: false,
    });
    assert(hasWritten);
    return result;
  }

  for (const label of ['checking', 'checking chunks']) {
    for (const [name, write] of Object.entries(WRITERS)) {
      it(`finds no damage from ${name} while ${label}`, async () => {
        assert.deepEqual((await checkWith(label, write)).problems, []);
        await desk.ok('sync');
      });
    }
  }

  it('still finds real damage', async () => {
    const blobs = join(desk.folder, '.wn/blobs');
    const names = fs.readdirSync(blobs, { recursive: true, encoding: 'utf8' });
    fs.truncateSync(
      join(
        blobs,
        names.find((name) => fs.statSync(join(blobs, name)).isFile())!,
      ),
      9,
    );
    const { problems } = await checkWith('checking', WRITERS['commits']!);
    assert.equal(problems.length, 2, 'the damaged file, and the version that needs it');
    assert.match(problems[1]!.what, /can’t be read in the version of/);
  });
});
