/** With nothing concurrent and no old buffer, a commit changes no byte on disk. Checked from the files alone. */
import assert from 'node:assert/strict';
import type { Seeded } from '../../sim/random.js';
import { rounds } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { shareFolder } from './devices.js';
import { varyThresholds } from '../../support/thresholds.js';

type Lines = readonly string[];

interface FileKind {
  readonly ending: string;
  /** The lines that each new version of such a file starts with. */
  readonly head: (random: Seeded) => Lines;
  readonly line: (random: Seeded) => string;
}

const WORDS = 'lamp tent soup river walnut ticket garden pencil window copper seven bridge'.split(
  ' ',
);
const number = (random: Seeded): number => random.int(1_000, 999_999);
const phrase = (random: Seeded): string =>
  `${random.pick(WORDS)} ${number(random)} ${random.pick(WORDS)}`;

const KINDS: readonly FileKind[] = [
  { ending: 'txt', head: () => [], line: (random) => `pay ${phrase(random)}` },
  { ending: 'log', head: () => [], line: (random) => `INFO request ${number(random)} served` },
  {
    ending: 'csv',
    head: () => ['id,what'],
    line: (random) => `${number(random)},${phrase(random)}`,
  },
  { ending: 'conf', head: () => [], line: (random) => `key${number(random)} = ${number(random)}` },
  { ending: 'md', head: () => ['# Menu', ''], line: (random) => `A ${phrase(random)}.` },
  {
    ending: 'md',
    head: (random) => ['---', 'kind: menu', "cook:  'Ann' # new", `n: ${number(random)}`, '---'],
    line: (random) => `- ${phrase(random)}`,
  },
];

/** What people and scripts do to the lines that are on disk. */
const CHANGES: Readonly<Record<string, (lines: Lines, fresh: Lines, random: Seeded) => Lines>> = {
  empty: () => [],
  rewrite: (_, fresh) => fresh,
  startAgain: (_, fresh) => fresh.slice(0, 1),
  head: (lines, _, random) => lines.slice(0, random.int(0, lines.length)),
  tail: (lines, _, random) => lines.slice(random.int(0, lines.length)),
  filter: (lines, _, random) => lines.filter(() => random.chance(0.7)),
  append: (lines, fresh) => [...lines, fresh[0]!],
  shiftAndPush: (lines, fresh) => [...lines.slice(1), fresh[0]!],
  reverse: (lines) => lines.toReversed(),
};

const SEEDS = [1];
const FILES_PER_KIND = rounds(3);
const PAUSES_MS = [0, 0, 6_000, 6 * 60_000];
const WAIT_MS_MAX = rounds(6 * 60_000, 6_000);

class RandomFile {
  private head: Lines;
  private lines: Lines;
  private readonly eol: string;
  /** For the message of a failure. */
  readonly steps: string[] = [];

  constructor(
    readonly path: string,
    private readonly kind: FileKind,
    private readonly random: Seeded,
  ) {
    this.eol = random.chance(0.2) ? '\r\n' : '\n';
    this.head = kind.head(random);
    this.lines = this.fresh(random.pick([1, 2, 3, 12]));
  }

  get text(): string {
    return [...this.head, ...this.lines].map((line) => line + this.eol).join('');
  }

  grow(): void {
    this.lines = [...this.lines, ...this.fresh(this.random.int(1, 2))];
    this.steps.push(JSON.stringify(this.text));
  }

  change(): void {
    const { random } = this;
    const name = random.pick(Object.keys(CHANGES));
    this.lines = CHANGES[name]!(this.lines, this.fresh(random.int(2, 6)), random);
    if (name === 'rewrite') this.head = this.kind.head(random);
    // New lines below nothing but front matter are just what an old buffer of an empty note holds.
    if (this.lines.length === 0) this.head = [];
    this.steps.push(name);
  }

  private fresh(count: number): Lines {
    return Array.from({ length: count }, () => this.kind.line(this.random));
  }
}

/** `deliver` brings what the machine has saved to the other one. */
async function checkRounds(
  world: SimWorld,
  begin: (desk: SimMachine, lap: SimMachine) => Promise<(from: SimMachine) => Promise<void>>,
): Promise<void> {
  const random = world.random.fork();
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  const files = KINDS.flatMap((kind, k) =>
    Array.from(
      { length: FILES_PER_KIND },
      (_, n) => new RandomFile(`${k}-${n}.${kind.ending}`, kind, random),
    ),
  );
  for (const { path, text } of files) desk.write(path, text);
  // So many others that no round is a mass change.
  for (let n = 0; n < 2 * files.length; n++) desk.write(`other/${n}.md`, `Note ${n}.\n`);
  await shareFolder(world, 'serve', [lap]);
  const deliver = await begin(desk, lap);
  const save = async (machine: SimMachine, step: 'grow' | 'change'): Promise<void> => {
    for (const file of files) {
      file[step]();
      machine.write(file.path, file.text);
    }
    await deliver(machine);
    for (const { path, text, steps } of files)
      for (const each of [machine, desk, lap])
        assert.equal(each.read(path), text, `${each.name}: ${path}: ${steps.join(', ')}`);
  };
  for (const pauseMs of PAUSES_MS) {
    await save(desk, 'grow');
    // The rules for old buffers go by the wall clock.
    const waitedMs = Math.min(pauseMs, WAIT_MS_MAX);
    await world.advance(waitedMs);
    world.jump(pauseMs - waitedMs);
    await save(lap, 'change');
  }
}

describe('with nothing concurrent and no old buffer, a commit changes no byte on disk', () => {
  varyThresholds();

  for (const seed of SEEDS) {
    it(`by wn sync -m, seed ${seed}`, () =>
      inWorld(
        (world) =>
          checkRounds(world, async (desk, lap) => {
            lap.interactive = desk.interactive = true;
            return async (from) => {
              if (from === desk) await desk.ok('commit', '-m', 'work');
              await lap.ok('sync', '-m', 'work');
            };
          }),
        { seed },
      ));

    it(`under wn up, seed ${seed}`, () =>
      inWorld(
        (world) =>
          checkRounds(world, async (desk, lap) => {
            for (const each of [desk, lap]) {
              each.reportsSaves = true;
              each.start('up', '--foreground', '--listen', '127.0.0.1:5001');
            }
            await world.advance(3_000);
            return () => world.advance(3_000);
          }),
        { seed: seed + 100 },
      ));
  }
});
