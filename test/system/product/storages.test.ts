/** Two devices that meet at a service which keeps files: each as its users type it. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gitServer, whyNoGitServer } from '../../support/gitserver.js';
import { skip } from '../../support/skip.js';
import { STORAGE_SERVICES, type Service } from '../support/storageServices.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { ConnectingDevice } from '../../support/inProcessDevice.js';

const MERGED = '# Party\n\n- Ann brings two cakes\n- Ben brings lamps\n';

/** The same code detects the owner's changes in every kind of storage, so two kinds are enough. */
const CHECKED_OWNERS = ['a Git repository by HTTPS', 'a bucket'];

async function keepInStep(desk: Device, lap: Device, address: string): Promise<void> {
  desk.write('party.md', '# Party\n\n- Ann brings cake\n');
  await desk.json(['init', '--no-recovery-key']);
  await desk.json(['remote', 'add', 'origin', address]);
  await desk.json(['sync', '-m', 'import']);
  const ticket = `${desk.root}.ticket`;
  await desk.json(['invite', '--out', ticket]);
  await lap.in(dirname(lap.root)).json(['join', ticket, lap.root]);
  writeFileSync(join(lap.root, 'party.md'), '# Party\n\n- Ann brings two cakes\n');
  desk.write('party.md', '# Party\n\n- Ann brings cake\n- Ben brings lamps\n');
  for (const device of [lap, desk, lap]) await device.json(['sync', '-m', 'x']);
  for (const { root } of [desk, lap]) {
    assert.equal(readFileSync(join(root, 'party.md'), 'utf8'), MERGED);
  }
}

/** What the owner of a storage can do to two new files of `desk`, and what `lap` says to it. */
async function checkOwner(desk: Device, lap: Device, open: Service['files']): Promise<void> {
  const change = async (
    files: readonly (readonly [string, Uint8Array | null])[],
  ): Promise<void> => {
    const storage = open();
    const gone = files.flatMap(([name, bytes]) => (bytes === null ? name : []));
    await storage.list('');
    await storage.delete(gone);
    // A Git repository deletes with the next push.
    await storage.put(files.flatMap(([name, bytes]) => (bytes === null ? [] : [[name, bytes]])));
    await storage.close();
  };
  const stored = async (): Promise<ReadonlyMap<string, Uint8Array>> => {
    const storage = open();
    const all = new Map<string, Uint8Array>();
    for (const { name } of await storage.list('')) all.set(name, (await storage.get(name))!);
    await storage.close();
    return all;
  };
  const says = async (expected: RegExp | undefined, party: string): Promise<void> => {
    const { result } = await lap.json(['sync']);
    if (expected === undefined) assert.equal(result?.['note'], undefined);
    else assert.match(String(result?.['note']), expected);
    assert.equal(readFileSync(join(lap.root, 'party.md'), 'utf8'), party);
  };
  const fails = async (expected: RegExp, party: string): Promise<void> => {
    assert.match(await lap.refuses(['sync'], 3, 'partly'), expected);
    assert.equal(readFileSync(join(lap.root, 'party.md'), 'utf8'), party);
  };
  const before = await stored();
  for (const text of ['one\n', 'two\n']) {
    desk.write('party.md', text);
    await desk.json(['sync', '-m', 'x']);
  }
  const added = [...(await stored())].filter(([name]) => !before.has(name)).sort();
  const [[first, one], [second, two]] = added as [[string, Uint8Array], [string, Uint8Array]];
  assert.equal(added.length, 2);
  const good = [
    [first, one],
    [second, two],
  ] as const;

  await change([
    [first, null],
    [second, two],
  ]);
  await fails(/1 file there can’t be used, because files are missing/, MERGED);
  await change(good);
  await says(undefined, 'two\n');
  await change([
    [first, null],
    [second, two],
  ]);
  await says(/healed origin: stored the data of 1 /, 'two\n');
  await change([
    [first, one],
    [second, one],
  ]);
  await says(/healed origin: stored the data of 1 /, 'two\n');
  const next = second.replace(/\d{8}-\d{8}$/, '00000099-00000099');
  await change([...good, [next, two]]);
  await fails(/1 file there can’t be opened/, 'two\n');
  await change([[next, null], ...good]);
  await says(undefined, 'two\n');
}

describe('two devices that meet at', function () {
  this.timeout(PRODUCT_TEST_MS);

  for (const [name, { whyNot, start }] of Object.entries(STORAGE_SERVICES)) {
    if (name === 'a folder') continue; // `test/commands/storage.test.ts` has it.
    const hasOwner = CHECKED_OWNERS.includes(name);
    const owner = ', whose owner can only withhold, delete, swap and repeat files';
    it(hasOwner ? name + owner : name, async function () {
      const why = whyNot();
      if (why !== null) skip(this, why);
      const folder = scratch();
      const { address, env, files, stop } = await start(folder);
      try {
        const desk = new ConnectingDevice(join(folder, 'desk'), 'desk', folder, env);
        const lap = new ConnectingDevice(join(folder, 'lap'), 'lap', folder, env);
        await keepInStep(desk, lap, address);
        if (hasOwner) await checkOwner(desk, lap, files);
      } finally {
        await stop();
        discard(folder);
      }
    });
  }
});

describe('a runner at a Git host', function () {
  this.timeout(PRODUCT_TEST_MS);

  it('fetches once, and pushes nothing while it only reads', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    const folder = scratch();
    const server = await gitServer(join(folder, 'server'));
    try {
      const device = (name: string): Device =>
        new ConnectingDevice(join(folder, name), name, folder, { HOME: folder });
      const runner = device('runner');
      await keepInStep(device('desk'), device('lap'), server.create('notes.git'));
      server.requests.length = 0;
      await runner
        .in(folder)
        .json(['join', join(folder, 'desk.ticket'), runner.root, '--as', 'ci']);
      await runner.json(['sync']);
      const posts = server.requests.filter((line) => line.startsWith('POST'));
      assert.deepEqual(posts, ['POST /notes.git/git-upload-pack']);
      assert.equal(readFileSync(join(runner.root, 'party.md'), 'utf8'), MERGED);
    } finally {
      await server.close();
      discard(folder);
    }
  });
});
