/**
 * One seeded history in which the anchors are lost, a device that is behind recovers the group, and
 * the others return late. `npm run soak -- application-recovery` runs many seeds. The properties:
 *
 * 1. After a copy has synced with the recovered group, no number that it saw drawn is drawn again.
 * 2. Fencing tokens only rise.
 * 3. A draw stops only after a copy that can't raise the counter has synced, and the hint lets it go on.
 */
import assert from 'node:assert/strict';
import { loadWorld, type PlantedFault } from '../../load.js';
import type { SimMachine } from '../../world.js';
import { storyOf } from '../run.js';
import type { StepCounts } from '../staff/office.js';
import { BUCKET, COUNTERS, numberIn, Site, type Counter } from './site.js';

export interface RecoveryRunOptions {
  readonly fault?: PlantedFault;
  /** The run adds to these. */
  readonly counts?: StepCounts;
}

/** The copy that returns late. The last one reaches only a bucket, which the desk syncs with. */
const LATE_COPIES = ['writer', 'reader', 'both', 'through a bucket'] as const;

type Numbers = Record<Counter, number>;
const NONE: Numbers = { build: 0, release: 0 };

class History {
  /** The highest numbers that each copy has had in its file. */
  readonly #seen = new Map<SimMachine, Numbers>();
  /** What the copies had seen that have synced since the last recovery. */
  #safe = NONE;
  #mayStop = false;
  #lastToken = 0;
  #path = 'counters.md';

  constructor(
    private readonly site: Site,
    private readonly copies: readonly SimMachine[],
    private readonly counts: StepCounts,
  ) {}

  #count(step: string): void {
    this.counts.set(step, (this.counts.get(step) ?? 0) + 1);
  }

  #fileOf(copy: SimMachine): string {
    return copy.files().find((path) => path.startsWith('counters'))!;
  }

  #look(copy: SimMachine): Numbers {
    const text = copy.read(this.#fileOf(copy));
    const now = { build: numberIn(text, 'build'), release: numberIn(text, 'release') };
    this.#seen.set(copy, highest(now, this.#seen.get(copy) ?? NONE));
    return this.#seen.get(copy)!;
  }

  async sync(copy: SimMachine): Promise<void> {
    const { desk } = this.site;
    const seen = this.#look(copy);
    await copy.ok('sync', ...(copy.name === 'far' ? ['store'] : []));
    if (copy.name === 'far') await this.sync(desk);
    this.#mayStop ||= copy.name === 'eve';
    if (COUNTERS.some((counter) => seen[counter] > this.#safe[counter])) this.#count('sync');
    this.#safe = highest(this.#safe, this.#look(copy));
  }

  /** Lets a late copy see the newest numbers, which the desk must not learn. */
  async showTo(copy: SimMachine): Promise<void> {
    if (copy.name !== 'far') return this.sync(copy);
    this.site.world.network.heal();
    await this.draw(copy);
    for (const { name } of this.site.anchors) this.site.world.network.cut('far', name);
  }

  async draw(by: SimMachine): Promise<void> {
    const { site } = this;
    const { random } = site.world;
    const counter = random.chance(0.7) ? 'build' : 'release';
    const step = random.chance(0.8) ? 1 : 3;
    const isCopy = by !== site.job;
    const floor = Math.max(this.#safe[counter], isCopy ? this.#look(by)[counter] : 0);
    const attempt = () =>
      site.tryDraw(by, `${counter}+=${step}`, isCopy ? this.#fileOf(by) : this.#path);
    let answer = await attempt();
    if (isCopy && answer.exit !== 0 && answer.failure?.details['reason'] !== 'void_numbers') {
      // The copy has only now heard of the recovery.
      await by.ok('sync');
      answer = await attempt();
    }
    if (answer.failure?.details['reason'] === 'void_numbers') {
      assert.ok(this.#mayStop, 'property 3: a draw has stopped without a reason');
      assert.match(`${answer.failure.message} ${answer.failure.hint}`, /wn anchors void --raise/);
      await site.desk.ok('sync');
      await site.desk.ok('anchors', 'void', '--raise');
      this.#look(site.desk);
      this.#count('stopped draw');
      answer = await attempt();
    }
    assert.equal(answer.exit, 0, `property 3: ${by.name} can’t draw: ${answer.failure?.message}`);
    const first = answer.result.values[counter] - step + 1;
    assert.ok(first > floor, `property 1: ${by.name} drew ${counter} ${first}, after ${floor}`);
    if (isCopy) this.#look(by);
    this.#count('draw');
  }

  async claim(): Promise<void> {
    const ticket = ['--ticket', 'env:WN_TICKET'];
    const { token } = await this.site.job.ok(
      'claim',
      'deploy.md',
      '--wait',
      '1m',
      '--for',
      '1s',
      ...ticket,
    );
    assert.ok(token > this.#lastToken, `property 2: token ${token} after ${this.#lastToken}`);
    this.#lastToken = token;
    this.#count('claim');
  }

  async rename(): Promise<void> {
    const { desk } = this.site;
    await desk.ok('mv', this.#path, (this.#path = `counters-${this.#path}`));
    await this.sync(desk);
    this.#count('rename');
  }

  async loseAndRecover(): Promise<void> {
    const { site, copies } = this;
    const known = this.#look(site.desk);
    await site.loseAnchors();
    await site.recover();
    this.#safe = known;
    const isBehind = (copy: SimMachine): boolean =>
      COUNTERS.some((counter) => this.#look(copy)[counter] > known[counter]);
    this.#count(copies.some(isBehind) ? 'recovery from behind' : 'recovery');
  }
}

function highest(a: Numbers, b: Numbers): Numbers {
  return { build: Math.max(a.build, b.build), release: Math.max(a.release, b.release) };
}

/** If a property fails, the error's cause is the story of all commands. */
export async function runRecovery(seed: number, options: RecoveryRunOptions = {}): Promise<void> {
  const world = (await loadWorld(options.fault))({ seed });
  const { random } = world;
  try {
    const kind = LATE_COPIES[seed % LATE_COPIES.length]!;
    const site = await Site.setUp(world, seed % 19 === 0 ? 3 : 1, kind === 'through a bucket');
    const late: SimMachine[] = [];
    if (kind === 'writer' || kind === 'both') late.push(await site.join('lap', 'write,strong'));
    if (kind === 'reader' || kind === 'both') late.push(await site.join('eve', 'read'));
    if (kind === 'through a bucket') {
      late.push(await site.join('far', 'write,strong'));
      await late[0]!.ok('remote', 'add', 'store', BUCKET);
      // The desk gives the new device the bucket's key.
      await site.desk.ok('sync');
    }
    const history = new History(site, late, options.counts ?? new Map());
    const drawers = [site.job, site.job, ...late.filter(({ name }) => name === 'lap')];
    const draws = async (least: number, most: number): Promise<void> => {
      for (let left = random.int(least, most); left > 0; left--)
        await history.draw(random.pick(drawers));
    };
    for (let losses = random.chance(0.35) ? 2 : 1; losses > 0; losses--) {
      if (random.chance(0.4)) await history.draw(site.desk);
      if (random.chance(0.2)) await history.rename();
      await draws(1, 3);
      if (random.chance(0.3)) await history.claim();
      for (const copy of late) if (random.chance(0.85)) await history.showTo(copy);
      await history.loseAndRecover();
    }
    for (const copy of random.shuffle(late)) {
      await draws(0, 1);
      if (random.chance(0.15)) await history.rename();
      await history.sync(copy);
    }
    await draws(2, 2);
    if (random.chance(0.3)) await history.claim();
  } catch (error) {
    const story = storyOf(world, []).replaceAll(world.root, '');
    throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: story });
  } finally {
    await world.dispose();
  }
}
