/**
 * After any renames, swaps, copies and deletes, a concurrent edit is in the document in which it was
 * made, or is listed. Checked from the files alone: each document and each edit names a client.
 */
import assert from 'node:assert/strict';
import type { Seeded } from '../../sim/random.js';
import { firstSeeds, SEED } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { shareFolder } from './devices.js';

const PROJECTS = 12;
const SEEDS = firstSeeds([SEED, SEED + 1, SEED + 2, SEED + 3, SEED + 4, SEED + 5]);

interface Kind {
  readonly ending: string;
  /** Documents of one kind share their template. */
  readonly text: (client: string) => string;
  readonly edit: (text: string, mark: string) => string;
}

const own = (client: string, count: number): string =>
  Array.from({ length: count }, (_, n) => `${client}a${n} ${client}b${n} ${client}c${n}`).join(
    '\n',
  );

const KINDS: readonly Kind[] = [
  {
    ending: 'md',
    text: (client) => `---\nclient: ${client}\nstatus: open\n---\n${own(client, 2)}\n`,
    edit: (text, mark) => text.replace('status: open', `status: ${mark}`),
  },
  {
    ending: 'md',
    text: (client) => `# ${client}\n\n${own(client, 2)}\n\n## Tasks\n\n- [ ] backup\n`,
    edit: (text, mark) => `${text}- [ ] ${mark}\n`,
  },
  {
    ending: 'yaml',
    text: (client) => `host: ${client}\nabout: ${own(client, 1)}\nport: 5432\ndrop: never\n`,
    edit: (text, mark) => text.replace('never', mark),
  },
  {
    ending: 'txt',
    text: (client) => `For ${client}\n${own(client, 4)}\n`,
    edit: (text, mark) => `${text}\n${mark}\n`,
  },
];

/** A folder with two subfolders of files of one kind, and what people do to them. */
class Project {
  readonly steps: string[] = [];
  private readonly kind: Kind;
  private made = 0;

  constructor(
    readonly folder: string,
    private readonly desk: SimMachine,
    private readonly random: Seeded,
  ) {
    this.kind = random.pick(KINDS);
    for (const path of ['a/1', 'a/2', 'a/3', 'b/1', 'b/2'])
      desk.write(`${folder}/${path}.${this.kind.ending}`, this.newText());
  }

  filesOn(machine: SimMachine): readonly string[] {
    return machine.files().filter((path) => path.startsWith(`${this.folder}/`));
  }

  /** Edits each file, and returns the clients. */
  editAll(lap: SimMachine): readonly string[] {
    return this.filesOn(lap).map((path) => {
      const text = lap.read(path);
      const client = clientOf(text);
      lap.write(path, this.kind.edit(text, markOf(client)));
      return client;
    });
  }

  change(): void {
    const { desk, random, folder } = this;
    const files = this.filesOn(desk);
    if (files.length < 3) return;
    const one = random.pick(files);
    const other = random.pick(files.filter((path) => path !== one));
    const [text, otherText] = [desk.read(one), desk.read(other)];
    const fresh = `${folder}/${random.pick(['a', 'b', 'c'])}/new${this.made++}.${this.kind.ending}`;
    const swap = (from: string, to: string): void => {
      if (!desk.has(from) || !desk.has(to)) return;
      desk.rename(from, `${folder}/aside`);
      desk.rename(to, from);
      desk.rename(`${folder}/aside`, to);
    };
    const changes: Record<string, () => unknown> = {
      rename: () => desk.rename(one, fresh),
      renameOver: () => desk.rename(one, other),
      renumber: () => [desk.rename(one, fresh), desk.rename(other, one)],
      reuseName: () => [desk.rename(one, fresh), desk.write(one, this.newText())],
      swap: () => swap(one, other),
      swapByWriting: () => [desk.replace(one, otherText), desk.replace(other, text)],
      swapInPlace: () => [desk.write(one, otherText), desk.write(other, text)],
      swapFolders: () => swap(`${folder}/a`, `${folder}/b`),
      renameFolder: () =>
        desk.has(`${folder}/a`) && desk.rename(`${folder}/a`, `${folder}/d${this.made}`),
      copy: () => desk.write(fresh, text),
      copyOver: () => desk.write(other, text),
      copyAndReuseName: () => [desk.write(fresh, text), desk.write(one, this.newText())],
      delete: () => desk.remove(one),
      deleteAndReuseName: () => [desk.remove(one), desk.write(one, this.newText())],
      writeAgain: () => desk.replace(one, text),
    };
    const name = random.pick(Object.keys(changes));
    changes[name]!();
    this.steps.push(`${name} ${one} ${other} ${fresh}`);
  }

  private newText(): string {
    return this.kind.text(`client${this.folder}x${this.made++}x`);
  }
}

const clientOf = (text: string): string => /client\w+?x\d+x/.exec(text)?.[0] ?? '';
const markOf = (client: string): string => `edit-${client.slice('client'.length)}`;

async function check(world: SimWorld, isUp: boolean): Promise<void> {
  const random = world.random.fork();
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  const projects = Array.from({ length: PROJECTS }, (_, n) => new Project(`p${n}`, desk, random));
  await shareFolder(world, 'serve', [lap]);
  lap.interactive = desk.interactive = true;
  if (isUp) {
    desk.reportsSaves = true;
    desk.start('up', '--foreground', '--listen', '127.0.0.1:5001');
    await world.advance(3_000);
  }
  const edits = projects.map((project) => ({ project, clients: project.editAll(lap) }));
  for (const project of projects) {
    for (let count = random.int(1, 3); count > 0; count--) {
      project.change();
      if (isUp) await world.advance(random.pick([0, 0, 5, 50, 1_000]));
    }
    if (isUp) await world.advance(1_000);
  }
  if (!isUp) await desk.ok('commit', '-m', 'tidy');
  await lap.ok('sync', '-m', 'edits');

  const { items } = await lap.ok('conflicts', '--limit', '0');
  const listed = JSON.stringify(items);
  for (const { project, clients } of edits) {
    const files = project.filesOn(lap).map((path) => ({ path, text: lap.read(path) }));
    for (const client of clients) {
      const having = files.filter(({ text }) => text.includes(markOf(client)));
      const story = `the edit for ${client}, after:\n${project.steps.join('\n')}`;
      const wrong = having.filter(({ text }) => clientOf(text) !== client);
      for (const { path } of wrong) assert.ok(listed.includes(`"${path}"`), `${path} has ${story}`);
      assert.ok(having.length > 0 || listed.includes(markOf(client)), `nothing has ${story}`);
    }
  }
}

describe('after renames, swaps, copies and deletes, a concurrent edit is in its document or listed', () => {
  for (const seed of SEEDS) {
    it(`by wn sync -m, seed ${seed}`, () => inWorld((world) => check(world, false), { seed }));
    it(`under wn up, seed ${seed}`, () => inWorld((world) => check(world, true), { seed }));
  }
});
