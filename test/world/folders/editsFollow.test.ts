/**
 * After any renames, swaps, copies and deletes, a concurrent edit is in the document in which it was
 * made, or is listed. Checked from the files alone: each document and each edit names a client.
 * Edits that exchange the clients of similar files are no swap, and neither is a new mount.
 */
import assert from 'node:assert/strict';
import { renumberInodes } from '../../commands/renumber.js';
import type { Seeded } from '../../sim/random.js';
import { rounds, SEED } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { shareFolder } from './devices.js';
import { varyThresholds } from '../../support/thresholds.js';

const PROJECTS = rounds(16, 8);
const SEEDS = Array.from({ length: rounds(6, 1) }, (_, at) => SEED + at);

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

const inLetters = (text: string): string => text.replace(/\d/g, (digit) => 'abcdefghij'[+digit]!);

/** Files that differ in one line. */
const HOSTS: Kind = {
  ending: 'conf',
  text: (client) =>
    `serves = ${client} ${inLetters(client)}\nport = 5432\nworkers = 4\nlog = info\nwipe = never\n`,
  edit: (text, mark) => text.replace('never', mark),
};

const KINDS: readonly Kind[] = [
  HOSTS,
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
  /** The client whose document a file is, by the client that an edit has written into it. */
  private readonly formerClients = new Map<string, string>();

  constructor(
    readonly folder: string,
    private readonly desk: SimMachine,
    private readonly random: Seeded,
    readonly failsOver: boolean,
  ) {
    this.kind = failsOver ? HOSTS : random.pick(KINDS);
    for (const path of ['a/1', 'a/2', 'a/3', 'b/1', 'b/2'])
      desk.write(`${folder}/${path}.${this.kind.ending}`, this.newText(this.kind));
  }

  /** Similar files that were both moved and edited can't be told from files that were only edited. */
  get stepsMax(): number {
    return this.kind === HOSTS ? 1 : 3;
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

  documentOf(text: string): string {
    return this.formerClients.get(clientOf(text)) ?? clientOf(text);
  }

  /** Edits a ring of files, so that each gets the bytes of the next. */
  failOver(): void {
    const { desk, random } = this;
    const paths = this.filesOn(desk).slice(0, random.pick([2, 2, 3, 5]));
    const texts = paths.map((path) => desk.read(path));
    for (const [at, path] of paths.entries()) {
      const [text, how] = [
        texts[(at + 1) % texts.length]!,
        random.pick(['write', 'replace'] as const),
      ];
      desk[how](path, text);
      this.formerClients.set(clientOf(text), clientOf(texts[at]!));
      this.steps.push(`failOver ${how} ${path}`);
    }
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
      editInPlace: () => desk.write(one, text.replace('\n', '\n# checked\n')),
      editByRename: () => desk.replace(one, text.replace('\n', '\n# checked\n')),
      writeAgain: () => desk.replace(one, text),
    };
    const name = random.pick(Object.keys(changes));
    changes[name]!();
    this.steps.push(`${name} ${one} ${other} ${fresh}`);
  }

  /** A new text that differs from the old one in one line would be an edit. */
  private newText(kind = this.kind === HOSTS ? KINDS.at(-1)! : this.kind): string {
    return kind.text(`client${this.folder}x${this.made++}x`);
  }
}

const clientOf = (text: string): string => /client\w+?x\d+x/.exec(text)?.[0] ?? '';
const markOf = (client: string): string => `edit-${client.slice('client'.length)}`;

const WAYS = ['by wn sync -m', 'after a new mount', 'under wn up'] as const;

async function check(world: SimWorld, way: (typeof WAYS)[number]): Promise<void> {
  const isUp = way === 'under wn up';
  const random = world.random.fork();
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  const projects = Array.from(
    { length: PROJECTS },
    (_, n) => new Project(`p${n}`, desk, random, n % 4 === 0),
  );
  await shareFolder(world, 'serve', [lap]);
  lap.interactive = true;
  // At a terminal, wn up would begin with a question.
  desk.interactive = !isUp;
  if (way === 'after a new mount') await renumberInodes(desk, random.int(1, 3));
  if (isUp) {
    desk.reportsSaves = true;
    desk.start('up', '--foreground', '--listen', '127.0.0.1:5001');
    await world.advance(3_000);
  }
  const edits = projects.map((project) => ({ project, clients: project.editAll(lap) }));
  for (const project of projects) {
    if (project.failsOver) project.failOver();
    for (let count = project.failsOver ? 0 : random.int(1, project.stepsMax); count > 0; count--) {
      project.change();
      if (isUp) await world.advance(random.pick([0, 0, 5, 50, 1_000]));
    }
    if (isUp) await world.advance(1_000);
  }
  await (isUp ? world.advance(10_000) : desk.ok('commit', '-m', 'tidy'));
  assert.deepEqual((await desk.ok('status')).changes, []);
  await lap.ok('sync', '-m', 'edits');

  const { items } = await lap.ok('conflicts', '--limit', '0');
  const listed = JSON.stringify(items);
  for (const { project, clients } of edits) {
    const files = project.filesOn(lap).map((path) => ({ path, text: lap.read(path) }));
    for (const client of clients) {
      const having = files.filter(({ text }) => text.includes(markOf(client)));
      const story = `the edit for ${client}, after:\n${project.steps.join('\n')}`;
      const wrong = having.filter(({ text }) => project.documentOf(text) !== client);
      for (const { path, text } of wrong)
        assert.ok(listed.includes(`"${path}"`), `${path} has ${story}\n${text}`);
      assert.ok(having.length > 0 || listed.includes(markOf(client)), `nothing has ${story}`);
    }
  }
}

describe('after renames, swaps, copies and deletes, a concurrent edit is in its document or listed', () => {
  varyThresholds();

  for (const seed of SEEDS) {
    for (const way of WAYS)
      it(`${way}, seed ${seed}`, () => inWorld((world) => check(world, way), { seed }));
  }
});
