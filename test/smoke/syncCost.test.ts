/** Counts what a sync of one commit costs, at two sizes of workspace, so that it can't grow unseen. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { shellQuote } from '../../src/core/text/shellQuote.js';
import { Seeded } from '../sim/random.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../support/device.js';
import { needs } from '../support/needs.js';
import { ROOT } from '../support/program.js';

const COUNTER = join(ROOT, 'test/support/countWork.cjs');
/** The larger workspace has 2 MB of text, in compressed segments. */
const SIZES = [10, 1_000];
/** Lengths of numbers and paths differ between the two workspaces. */
const SLACK_BYTES = 1_024;

/**
 * Leaves out the index and the tree state, which have a row for each file. The edited file counts as
 * no file, because `wn` reads it only if it has recorded the file within milliseconds of writing it.
 */
async function countsOf(folder: string, command: 'sync' | 'serve') {
  const file = join(folder, 'counts', command);
  // `wn sync` doesn't wait for the server to exit.
  while (!fs.existsSync(file)) await setTimeout(20);
  const { readBytes, ...counts } = JSON.parse(fs.readFileSync(file, 'utf8'));
  fs.rmSync(file);
  const read = Object.entries<number>(readBytes).filter(
    ([path]) => path.startsWith(folder) && !/\.wn\/(index|tree)\//.test(path),
  );
  const files = read.filter(([path]) => !path.endsWith('/edited.md')).length;
  return { ...counts, files, bytes: read.reduce((sum, [, each]) => sum + each, 0) };
}

async function costsWith(folder: string, notes: number) {
  const server = new Device(join(folder, 'server'), 'ann');
  const random = new Seeded(1);
  server.write('edited.md', 'Start.\n');
  for (let at = 0; at < notes; at++) {
    const lines = Array.from({ length: 200 }, () => `word ${Math.floor(random.float() * 9_999)}\n`);
    server.write(`notes/${at}.md`, lines.join(''));
    // A file that was saved just before its commit is read once more.
    fs.utimesSync(join(server.root, `notes/${at}.md`), 1e9, 1e9);
  }
  await server.json(['init', '--no-recovery-key']);
  await server.json(['commit', '.', '--force', '-m', 'import']);
  const serve = [process.execPath, join(ROOT, 'bin/wn.js'), 'serve', '--stdio', server.root];
  const ssh = join(folder, 'fake-ssh');
  fs.writeFileSync(ssh, `#!/bin/sh\nexec ${serve.map(shellQuote).join(' ')}\n`, { mode: 0o755 });
  fs.mkdirSync(join(folder, 'counts'));
  const lap = server.with({ WN_SSH_COMMAND: shellQuote(ssh) }).in(join(folder, 'lap'));
  await lap.in(folder).json(['clone', `ssh://server.invalid${server.root}`, lap.root]);
  await lap.json(['remote', 'add', 'folder', server.root]);
  const counted = lap.with({ NODE_OPTIONS: `--require "${COUNTER}"`, COUNTS: `${folder}/counts` });
  const syncOneCommit = async (remote: string) => {
    fs.appendFileSync(join(lap.root, 'edited.md'), 'More.\n');
    await lap.json(['commit', '-m', 'edit']);
    const { result } = await counted.json(['sync', remote]);
    const [{ sent, bytes }] = result!['remotes'] as [{ sent: number; bytes: number }];
    const sync = await countsOf(folder, 'sync');
    return {
      sent,
      bytes,
      sync,
      serve: remote === 'origin' ? await countsOf(folder, 'serve') : null,
    };
  };
  // The first sync with a remote also does what the import, the clone or the other remote has left.
  const secondSync = (remote: string) => syncOneCommit(remote).then(() => syncOneCommit(remote));
  const [overSsh, overFolder] = [await secondSync('origin'), await secondSync('folder')];
  assert.deepEqual([overSsh.sent, overFolder.sent], [1, 1]);
  return {
    ends: { client: overSsh.sync, server: overSsh.serve, folder: overFolder.sync },
    sent: [overSsh.bytes, overFolder.bytes],
  };
}

describe('a sync of one commit', function () {
  this.timeout(PRODUCT_TEST_MS);
  const costs: Awaited<ReturnType<typeof costsWith>>[] = [];
  const folders: string[] = [];
  before(async function () {
    needs(this, 'Linux');
    for (const notes of SIZES) {
      folders.push(fs.realpathSync(scratch()));
      costs.push(await costsWith(folders.at(-1)!, notes));
    }
  });
  after(() => folders.forEach(discard));

  const ofEachEnd = (name: string) =>
    costs.map(({ ends }) => Object.values(ends).map((counts) => counts[name]));

  it('syncs the disk only where the commit arrives, and few times', () => {
    for (const counts of ofEachEnd('diskSyncs')) assert.deepEqual(counts, [0, 9, 9]);
  });

  it('starts ssh, and asks once whether the replaced file is open', () => {
    for (const programs of ofEachEnd('programs'))
      assert.deepEqual(programs, [['fake-ssh'], ['perl'], ['perl']]);
  });

  it('unpacks no history', () => {
    for (const bytes of ofEachEnd('unpackedBytes').flat()) assert.ok(bytes < 100_000, `${bytes}`);
  });

  it('reads no more in a larger workspace', () => {
    const [[fewFiles, manyFiles], [little, much]] = [ofEachEnd('files'), ofEachEnd('bytes')];
    const counts = JSON.stringify({ fewFiles, manyFiles, little, much });
    for (const [end, bytes] of much!.entries()) {
      assert.ok(manyFiles![end] <= fewFiles![end] && fewFiles![end] <= 30, counts);
      assert.ok(bytes > 0 && bytes <= little![end] + SLACK_BYTES, counts);
    }
  });

  it('sends little more than the commit', () => {
    for (const bytes of costs.flatMap(({ sent }) => sent)) assert.ok(bytes < 2_000, `${bytes}`);
  });
});
