/**
 * Two devices take turns, so nothing is concurrent, and the disk says what each commit must hold. Sizes
 * and counts are on a logarithmic scale, so that they fall on both sides of small thresholds.
 */
import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import { createCipheriv } from 'node:crypto';
import { extname } from 'node:path';
import type { Json } from '../../commands/machine.js';
import type { Seeded } from '../../sim/random.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { assertAlike, filesOn, joinAt, shareFolder, WAYS } from './devices.js';

/** As `filesOn` gives them: each character is a byte. */
type Files = Readonly<Record<string, string>>;

const TEXT_BYTES_MAX = 8_000;
/** Several chunks, whose size is part of the format. */
const BINARY_BYTES_MAX = 900_000;

const LINES: Readonly<Record<string, (n: number) => string>> = {
  '.md': (n) => `Guest ${n} likes the café 🙂.${n % 3 === 0 ? '\n\n' : ' '}`,
  '.log': (n) => `request ${n} served\n`,
  '.csv': (n) => `${n},item ${n % 17}\r\n`,
  '.txt': (n) => `word${n} `,
};

class History {
  readonly story: string[] = [];
  private readonly commits: { readonly id: string; readonly files: Files }[] = [];
  private readonly random: Seeded;
  private here: SimMachine;
  private there: SimMachine;
  private names = 0;

  constructor(private readonly world: SimWorld) {
    this.random = world.random.fork();
    [this.here, this.there] = [world.machine('desk'), world.machine('lap')];
  }

  async run(seed: number, steps: number): Promise<void> {
    const { world, random } = this;
    this.here.write('kept.txt', 'No step removes this file.\n');
    this.addFolder();
    const address = await shareFolder(world, WAYS[seed % WAYS.length]!, [this.there]);
    for (let step = 0; step < steps; step++) {
      const before = filesOn(this.here);
      for (let edits = random.int(1, 3); edits > 0; edits--) this.edit();
      const id = await this.commit();
      const next = random.float();
      if (next < 0.1 && id) await this.keeping(before, 'undo', id);
      else if (next < 0.2) await this.keeping(filesOn(this.here), random.pick(['gc', 'reindex']));
      else if (next < 0.35) await this.editOneFileOften();
      else if (next < 0.65) await this.handOver();
    }
    await this.handOver();
    const fresh = world.machine('fresh');
    await joinAt(address, fresh);
    for (const machine of [this.here, this.there]) await this.sync(machine);
    for (const machine of [fresh, this.here, this.there]) await this.sync(machine);
    await assertAlike([this.here, this.there, fresh]);
    for (const { id, files } of random.shuffle(this.commits).slice(0, 6)) {
      const path = random.pick(Object.keys(files).filter((each) => !isBinary(files[each]!)));
      const shown = Buffer.from(await fresh.text('show', `${id}:${path}`)).toString('latin1');
      assert.ok(shown === files[path], `${path} at ${id} isn’t what was on disk`);
    }
  }

  /** Runs a command, after which the disk must have `files`. */
  private async keeping(files: Files, ...argv: readonly string[]): Promise<Json> {
    this.story.push(`${this.here.name}$ wn ${argv.join(' ')}`);
    const { exit, result, failure, text, notices } = await this.here.run(...argv);
    assert.equal(exit, 0, failure?.message ?? text);
    // A command that repairs its own mistake asks for a report.
    assert.doesNotMatch(notices + text, /\bbug\b/);
    const now = filesOn(this.here);
    const differing = Object.keys({ ...files, ...now }).filter((path) => now[path] !== files[path]);
    assert.deepEqual(differing, [], `files on disk differ: ${differing.join(', ')}`);
    return result;
  }

  private async commit(): Promise<string | null> {
    const files = filesOn(this.here);
    const { commit } = await this.keeping(files, 'commit', '--allow-mass-change', '-m', 'edit');
    assert.deepEqual((await this.here.ok('status')).changes, []);
    if (commit) this.commits.push({ id: commit, files });
    return commit;
  }

  private async editOneFileOften(): Promise<void> {
    const path = this.somePath();
    for (let saves = this.upTo(8); saves > 0 && path !== undefined; saves--) {
      this.change(path);
      await this.commit();
    }
  }

  private async sync(machine: SimMachine): Promise<void> {
    if (machine.remotes?.length > 0) await machine.ok('sync');
  }

  private async handOver(): Promise<void> {
    const files = filesOn(this.here);
    await this.sync(this.here);
    [this.here, this.there] = [this.there, this.here];
    await this.sync(this.here);
    await this.keeping(files, 'status');
    assert.equal((await this.here.ok('conflicts')).total, 0);
  }

  private edit(): void {
    const { random, here } = this;
    const [path, kind] = [this.somePath(), random.float()];
    if (kind < 0.1) this.addFolder();
    else if (kind < 0.25 || path === undefined) this.addText('');
    else if (kind < 0.35) this.write(this.newName('.bin'), this.noise());
    else if (kind < 0.85) this.change(path);
    else {
      const whole = random.bool() ? path : path.split('/')[0]!;
      const target = kind < 0.95 ? this.newName(extname(whole)) : null;
      this.story.push(target === null ? `remove ${whole}` : `rename ${whole} to ${target}`);
      if (target === null) here.remove(whole);
      else here.rename(whole, target);
    }
  }

  private addFolder(): void {
    const folder = this.newName('/');
    for (let count = this.upTo(24); count > 0; count--) this.addText(folder, 300);
  }

  private addText(folder: string, bytesMax = TEXT_BYTES_MAX): void {
    const path = folder + this.newName(this.random.pick(Object.keys(LINES)));
    const fields = Array.from({ length: this.upTo(8) }, (_, n) => `field${n}: ${this.upTo(99)}\n`);
    const head = path.endsWith('.md') && this.random.bool() ? `---\n${fields.join('')}---\n` : '';
    this.write(path, head + this.text(path, bytesMax));
  }

  private change(path: string): void {
    const { random } = this;
    const old = filesOn(this.here)[path]!;
    const fresh = (): string => (isBinary(old) ? this.noise() : this.text(path));
    // Whole words, so that a text stays valid UTF-8, and its front matter stays whole.
    const [head = ''] = /^---\n[^]*?\n---\n/.exec(old) ?? [];
    const words = old.slice(head.length).split(/(?<=[\n ])/);
    const changes = {
      grow: () => old + fresh(),
      prepend: () => head + fresh() + words.join(''),
      cutEnd: () => head + words.slice(0, this.upTo(words.length)).join(''),
      cutStart: () => head + words.slice(-this.upTo(words.length)).join(''),
      scatter: () => {
        for (let places = this.upTo(60); places > 0; places--)
          words[random.int(0, words.length - 1)] = `new${random.int(0, 1e6)} `;
        return head + words.join('');
      },
      rewrite: fresh,
      otherKind: () => (isBinary(old) ? this.text(path) : this.noise()),
    };
    const [how, change] = random.pick(Object.entries(changes));
    this.write(path, change(), how);
  }

  private write(path: string, content: string, how = 'add'): void {
    this.story.push(`${how} ${path}: ${content.length} bytes`);
    this.here.write(path, Buffer.from(content, 'latin1'));
  }

  /** Prefers the files outside of folders, which are few and large. */
  private somePath(): string | undefined {
    const all = this.here.files().filter((path) => path !== 'kept.txt');
    const large = all.filter((path) => !path.includes('/'));
    const paths = large.length > 0 && this.random.chance(0.8) ? large : all;
    return paths.length === 0 ? undefined : this.random.pick(paths);
  }

  private newName(ending: string): string {
    return `n${this.names++}${ending}`;
  }

  private text(path: string, bytesMax = TEXT_BYTES_MAX): string {
    const line = LINES[extname(path)] ?? LINES['.log']!;
    const length = this.upTo(bytesMax);
    let text = '';
    for (let n = this.random.int(0, 1e6); text.length < length; n++) text += line(n);
    return Buffer.from(text).toString('latin1');
  }

  private noise(): string {
    const cipher = createCipheriv('aes-128-ctr', this.random.bytes(16), Buffer.alloc(16));
    return `\0${cipher.update(Buffer.alloc(this.upTo(BINARY_BYTES_MAX))).toString('latin1')}`;
  }

  /** At least one. A third of the results are near `max`. */
  private upTo(max: number): number {
    const { random } = this;
    return random.chance(1 / 3)
      ? random.int(Math.ceil(max / 3), max)
      : Math.ceil(max ** random.float());
  }
}

function isBinary(content: string): boolean {
  return content.includes('\0') || !isUtf8(Buffer.from(content, 'latin1'));
}

export function runSizes(seed: number, steps: number): Promise<void> {
  return inWorld(
    async (world) => {
      const history = new History(world);
      await history.run(seed, steps).catch((cause: Error) => {
        throw new Error(`${cause.message}\n${history.story.join('\n')}`, { cause });
      });
    },
    { seed },
  );
}
