/** A release, an undo and a promotion read as much of the index after many releases as after few. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { Tables } from '../../src/repo/index/tables.js';
import { workspaceOfOne, type Machine } from '../commands/machine.js';

const PAGES = 6;
const BOTH = ['--tag', 'canary', '--tag', 'live'];
/** Checkpoints are some ops apart, so the counts vary a little. */
const GROWTH_MAX = 1.1;

/** Counts the rows that all indexes of this process hand out. */
async function rowsRead(work: () => Promise<unknown>): Promise<number> {
  const tables = Tables.prototype as unknown as Record<string, (...given: unknown[]) => never>;
  const { get, unchanged } = tables;
  let rows = 0;
  Object.assign(tables, {
    get(at: unknown) {
      rows += 1;
      return get!.call(this, at);
    },
    *unchanged(pairs: unknown) {
      for (const pair of unchanged!.call(this, pairs) as Iterable<unknown>) {
        rows += 1;
        yield pair;
      }
    },
  });
  await work().finally(() => Object.assign(tables, { get, unchanged }));
  return rows;
}

describe('the age of a workspace', () => {
  let desk: Machine;
  let dispose = (): void => undefined;
  let build = 0;

  // No release has `counters.md` or `api`, so each has a part from before the first build.
  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'server.conf': '80\n', 'counters.md': '' }));
    for (const tag of ['canary', 'live', 'api']) await desk.ok('tag', tag);
  });
  after(() => dispose());

  const deploy = (...words: string[]) => desk.ok('deploy', ...words, '--wait', '0');

  /** Each build rewrites all pages, and replaces a script and a folder. */
  function release(tags = BOTH, to = 'site') {
    const dist = join(desk.root, `dist-${(build += 1)}`);
    fs.mkdirSync(join(dist, `assets/${build}`), { recursive: true });
    for (const name of [`app.${build}.js`, `${build}/list.js`])
      fs.writeFileSync(join(dist, 'assets', name), `${name} of ${build}`);
    for (let page = 0; page < PAGES; page++)
      fs.writeFileSync(join(dist, `${page}.html`), `${page} of ${build}`);
    return deploy(dist, '--to', to, '--build', `${build}`, ...tags, '--yes');
  }

  async function age(releases: number): Promise<void> {
    for (let n = 0; n < releases; n++) {
      await desk.ok('set', 'counters.md', 'build++', '--strong');
      await release();
    }
  }

  async function costs(): Promise<Record<string, number>> {
    const counts = {
      release: await rowsRead(release),
      undo: await rowsRead(() => deploy('--undo', `${build}`, ...BOTH)),
    };
    // This job reads back to its own last release, once.
    await release(['--tag', 'canary']);
    return {
      ...counts,
      canary: await rowsRead(() => release(['--tag', 'canary'])),
      promotion: await rowsRead(() => deploy('--build', `${build}`, '--tag', 'live')),
      diff: await rowsRead(() => desk.ok('diff', 'live@{1}', '--name-status')),
      list: await rowsRead(() => desk.ok('tag')),
    };
  }

  it('adds nothing to the work of releases', async () => {
    await release(['--tag', 'api'], 'api');
    await age(2);
    await costs();
    await age(6);
    const young = await costs();
    await age(22);
    const old = await costs();
    const grown = Object.keys(old).filter((name) => old[name]! > GROWTH_MAX * young[name]!);
    assert.deepEqual(grown, [], JSON.stringify({ young, old }));
  });
});
