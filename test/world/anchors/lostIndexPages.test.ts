/**
 * The index isn't synced to disk. If a disk is cut off and mounted again without a reboot, its files
 * have pages that are zero, old or missing, and the boot id doesn't show that.
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Seeded } from '../../sim/random.js';
import { rounds, SEED } from '../../support/seed.js';
import { withThresholds } from '../../support/thresholds.js';
import { startSimFleet } from '../fleet.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const COUNT = '---\nbuild: 0\n---\n';
const PAGE_BYTES = 4_096;
const LOSSES = ['old files', 'one page', 'many pages', 'old header', 'cut files'] as const;
type Loss = (typeof LOSSES)[number];

/** Each world starts its anchor once after each kind of loss, so 60 worlds have 300 starts. */
const SEEDS = Array.from({ length: rounds(60, 1) }, (_, at) => SEED + at);

/** The bytes of the index's files, by their paths. */
type IndexFiles = ReadonlyMap<string, Buffer>;

function readIndexFiles({ folder }: SimMachine): IndexFiles {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => /[\\/]index([\\/].+|-writes)$/.test(path))
    .map((path) => join(folder, path));
  return new Map(paths.sort().map((path) => [path, readFileSync(path)]));
}

/** Writes into the files, so that the index's copy shares the damage if it is a hard link. */
function losePages(random: Seeded, loss: Loss, now: IndexFiles, old: IndexFiles): void {
  const below = (count: number): number => Math.floor(random.float() * count);
  for (const [path, bytes] of now) {
    const before = old.get(path) ?? Buffer.alloc(0);
    const pages = Math.ceil(bytes.length / PAGE_BYTES);
    const lose = (page: number, isOld = random.float() < 0.5): void => {
      const [from, to] = [page * PAGE_BYTES, Math.min(bytes.length, (page + 1) * PAGE_BYTES)];
      bytes.fill(0, from, to);
      if (isOld) bytes.set(before.subarray(from, to), from);
    };
    const isTree = path.endsWith('index.mdb');
    const isUnsynced = isTree || path.endsWith('index-writes');
    if (!isUnsynced && (loss === 'old files' || random.float() < 0.8)) continue;
    if (loss === 'one page' && isTree) lose(below(pages));
    if (loss === 'old header' && pages > 0) lose(0, true);
    for (let page = 0; loss === 'many pages' && page < pages; page++)
      if (random.float() < 0.1) lose(page);
    const length = loss === 'cut files' ? below(pages + 1) * PAGE_BYTES : bytes.length;
    if (loss === 'cut files' && random.float() < 0.2) rmSync(path);
    else if (existsSync(path))
      writeFileSync(path, loss === 'old files' ? before : bytes.subarray(0, length));
  }
}

async function startAfterEachLoss(world: SimWorld): Promise<void> {
  const { random } = world;
  const fleet = await startSimFleet(world, 1, 1, { 'count.md': COUNT });
  const { ann, submit, until } = fleet;
  const [anchor, ben] = [world.machine('a0'), world.machine('ben')];
  await ben.ok('join', join(world.root, 'ticket'), '.');
  let { command } = fleet.anchors[0]!;
  const first = Math.floor(random.float() * LOSSES.length);
  for (const [round, loss] of [...LOSSES.slice(first), ...LOSSES.slice(0, first)].entries()) {
    const [note, image] = [`note${round}.md`, `image${round}.bin`];
    const earlier: IndexFiles[] = [];
    for (const step of [
      () => submit(`job${round}`, '--', 'true').then(() => until(`job${round} (1): succeeded`)),
      () => (ann.write(note, `Note ${round}.\n`), ann.ok('sync', '-m', 'note')),
      () => (ann.write(image, `\0${round}`.repeat(40_000)), ann.ok('sync', '-m', 'image')),
      () => ann.ok('claim', note, '--for', '1h'),
      () => ann.ok('set', 'count.md', 'build++', '--strong'),
    ]) {
      earlier.push(readIndexFiles(anchor));
      await step();
    }
    await command.kill();
    losePages(random, loss, readIndexFiles(anchor), random.pick(earlier));

    ({ command } = await anchor.serveAnchor());
    try {
      // Ben has nothing of this round, so only the anchor can give it to him.
      await ben.ok('sync');
      for (const path of [note, image, 'count.md', `jobs/job${round}.md`])
        assert.ok(ben.has(path) && ben.read(path) === ann.read(path), `${path} differs`);
      assert.equal((await ben.run('claim', note)).failure?.code, 'conflict');
      await ben.ok('set', 'count.md', 'build++', '--strong');
      assert.match(ben.read('count.md'), new RegExp(`build: ${2 * round + 2}\n`));
      assert.doesNotMatch(command.output, /"level":"error"/);
    } catch (cause) {
      throw new Error(`after ${loss}: ${String(cause)}\n${command.output}`, { cause });
    }
  }
  const cat = world.machine('cat');
  await cat.ok('join', join(world.root, 'ticket'), '.');
  assert.equal((await cat.ok('fsck')).viewHash, (await ben.ok('fsck')).viewHash);
}

describe('an anchor whose index has lost pages', () => {
  for (const seed of SEEDS) {
    it(`listens, serves and decides after its start (seed ${seed})`, () =>
      withThresholds(seed, () => inWorld(startAfterEachLoss, { seed })));
  }

  it('votes, at whichever step of its start the damage shows', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      ann.write('count.md', COUNT);
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      const first = await world.machine('a0').serveAnchor();
      await ann.ok('anchors', 'add', first.address);
      await first.command.kill();
      const { indexUsesLeft } = world.kernel;
      for (let uses = 0, hasMet = true; hasMet; uses++) {
        indexUsesLeft.set('a0', uses);
        const { command } = await world.machine('a0').serveAnchor();
        await world.advance(3_000);
        hasMet = !indexUsesLeft.delete('a0');
        const { exit } = await ann.run('set', 'count.md', 'build++', '--strong');
        assert.equal(exit, 0, `after ${uses} uses of the index:\n${command.output}`);
        await command.kill();
      }
    }));
});
