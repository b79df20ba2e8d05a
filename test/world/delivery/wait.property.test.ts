/**
 * Releases and rollbacks under random faults. The judge reads the servers, never a report: after exit 0,
 * each has the move's commit and files, and its hook has succeeded since those files changed.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import { needs } from '../../support/needs.js';
import { rounds, SEED } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { startSite } from './site.js';

const WAITS = 6;
const STEPS_PER_WAIT = 8;
const ANCHORS = ['a1', 'a2', 'a3'];
const FAULTS = { run: 6, cut: 3, heal: 2, lose: 2, back: 2, break: 1, repair: 1, clock: 1 };

class Fleet {
  readonly trace: string[] = [];
  readonly servers: SimMachine[] = [];
  /** The page for which each server's hook has last succeeded. Null while the page is newer. */
  readonly #took = new Map<SimMachine, string | null>();
  readonly #broken = new Set<SimMachine>();
  /** A server that is switched off, and so misses whole releases. */
  off: SimMachine | null = null;
  #lost: string | null = null;

  constructor(
    private readonly world: SimWorld,
    private readonly random: Seeded,
    private readonly site: Awaited<ReturnType<typeof startSite>>,
  ) {}

  async add(name: string): Promise<void> {
    const web = await this.site.addServer(name);
    this.servers.push(web);
    this.#took.set(web, web.read('index.html'));
  }

  async act(what: string): Promise<void> {
    const { world, random, site } = this;
    const [web, anchor] = [random.pick(this.servers), random.pick(ANCHORS)];
    this.trace.push(`${what}: ${web.name} ${anchor}`);
    if (what === 'run') await this.run(web);
    if (what === 'cut') {
      const name = random.pick([web.name, 'ci', ...ANCHORS]);
      for (const other of random.bool() ? [anchor] : ANCHORS) world.network.cut(name, other);
    }
    if (what === 'heal') world.network.heal();
    if (what === 'lose' && this.#lost === null) {
      await site.anchors.get((this.#lost = anchor))!.command.kill();
      const root = join(world.machine(anchor).folder, 'root');
      for (const name of random.bool() ? fs.readdirSync(root) : [])
        if (name.length > 40)
          fs.rmSync(join(root, name, '.wn/reports'), { recursive: true, force: true });
    }
    if (what === 'back' && this.#lost !== null) {
      site.anchors.set(this.#lost, await world.machine(this.#lost).serveAnchor());
      this.#lost = null;
    }
    if (what === 'break') this.#broken.add(web);
    if (what === 'repair') this.#broken.clear();
    for (const each of this.servers) site.setBroken(each, this.#broken.has(each));
    if (what === 'clock') web.clock.jump(random.int(-20_000, 20_000));
  }

  /** One run of cron. A hook that is due runs in it, and succeeds unless the server is broken. */
  async run(web: SimMachine): Promise<void> {
    if (web === this.off) return;
    const before = web.read('index.html');
    await web.run('sync');
    const page = web.read('index.html');
    if (!this.#broken.has(web)) this.#took.set(web, page);
    else if (page !== before) this.#took.set(web, null);
  }

  async assertTaken(commit: string, page: string): Promise<void> {
    for (const web of this.servers) {
      const [tag] = (await web.ok('tag')).items;
      const has = { commit: tag.commit, page: web.read('index.html'), took: this.#took.get(web) };
      assert.deepEqual(has, { commit, page, took: page }, `exit 0, but ${web.name} lacks the move`);
    }
  }
}

describe('waits for the servers in random histories', () => {
  const exits = new Set<number>();
  const faults = Object.entries(FAULTS).flatMap(([name, n]) => Array(n).fill(name));

  before(function () {
    needs(this, 'symlinks');
  });

  for (let seed = SEED; seed < SEED + rounds(30, 3); seed++) {
    it(`end with 0 only once every server has taken the move, with seed ${seed}`, () =>
      inWorld(
        async (world) => {
          const [random, site] = [new Seeded(seed), await startSite(world, 3)];
          const fleet = new Fleet(world, random, site);
          for (const name of ['web1', 'web2']) await fleet.add(name);
          // Three pages for all moves, so that most go back to a state that the servers once took.
          for (const page of ['v2', 'v3', 'v4']) {
            await site.commit(page);
            await site.desk.ok('tag', page);
          }
          await site.desk.ok('sync');
          const pages = ['v1'];
          try {
            for (let wait = 0; wait < WAITS; wait++) {
              // The fourth move takes the third back, and one server sleeps through both.
              const others = ['v2', 'v3', 'v4'].filter((other) => other !== pages.at(-1));
              const page = wait === 3 ? pages.at(-2)! : random.pick(others);
              pages.push(page);
              if (wait === 2 || wait === 4)
                fleet.off = wait === 2 ? random.pick(fleet.servers) : null;
              const job = site.startJob('--force', 'live', page, '--wait', '40s');
              const isCalmAtEnd = wait % 2 === 1;
              const steps = Array.from({ length: STEPS_PER_WAIT }, () => random.pick(faults));
              for (const what of [...steps, ...(isCalmAtEnd ? ['heal', 'back', 'repair'] : [])]) {
                await world.advance(random.int(100, 1_500));
                if (job.isRunning) await fleet.act(what);
              }
              for (const web of isCalmAtEnd ? fleet.servers : []) {
                await world.advance(5_000);
                if (job.isRunning) await fleet.run(web);
              }
              const { exit, result } = await job.wait();
              fleet.trace.push(`live ${page}: exit ${exit}`);
              exits.add(exit);
              if (exit === 0) await fleet.assertTaken(result.commit, `${page}\n`);
            }
          } catch (error) {
            throw new Error(`${String(error)}\n${fleet.trace.join('\n')}`, { cause: error });
          }
        },
        { seed },
      ));
  }

  it('meet a success, a failed server and a late one', () => {
    assert.ok(
      [0, 3, 4].every((exit) => exits.has(exit)),
      [...exits].join(),
    );
  });
});
