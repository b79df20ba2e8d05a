/** A device as its user sees it: a home with keys, a folder, and the built `wn` in it. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onlyDocument, wn, type Document, type Finished } from './program.js';
import { removeFolder } from '../conform/tempdir.js';

export const PRODUCT_TEST_MS = 240_000;

export function scratch(): string {
  return mkdtempSync(join(tmpdir(), 'wn-product-'));
}

export function discard(folder: string): void {
  removeFolder(folder);
}

export class Device {
  readonly home: string;

  constructor(
    readonly root: string,
    readonly name: string,
    private readonly homes = dirname(root),
    readonly env: Readonly<Record<string, string>> = {},
    readonly launcher: readonly string[] = [],
  ) {
    this.home = join(homes, `home-${name}`);
  }

  private get Kind(): typeof Device {
    return this.constructor as typeof Device;
  }

  /** The same device with more in its environment. */
  with(env: Readonly<Record<string, string>>): Device {
    return new this.Kind(this.root, this.name, this.homes, { ...this.env, ...env }, this.launcher);
  }

  /** The same device with another working directory. */
  in(folder: string): Device {
    return new this.Kind(folder, this.name, this.homes, this.env, this.launcher);
  }

  /** The same device, with these words before its commands. */
  startedBy(launcher: readonly string[]): Device {
    return new this.Kind(this.root, this.name, this.homes, this.env, launcher);
  }

  /** Runs a command as a person would. */
  run(line: readonly string[], input = ''): Promise<Finished> {
    const env = { WN_HOME: this.home, ...this.env };
    const { launcher } = this;
    return wn(['-C', this.root, ...line], { input, env, launcher }).then((ended) =>
      this.asInFolder(ended),
    );
  }

  /** `-C` stands in for the current folder here. Hints repeat it, which `otherFolder.test.ts` checks. */
  protected asInFolder(ended: Finished): Finished {
    const plain = (text: string): string =>
      text.replace(/(?<!\/)wn -C (\S+) (?!schedule run)/g, (start, folder) =>
        folder === this.root ? 'wn ' : start,
      );
    return { ...ended, stdout: plain(ended.stdout), stderr: plain(ended.stderr) };
  }

  /** Adds `--json`, and takes any exit code. */
  runJson(line: readonly string[]): Promise<Finished> {
    return this.run(['--json', ...line]);
  }

  /** Adds `--json`. Fails the test unless the command exits with `exit` and prints one document. */
  async json(line: readonly string[], exit = 0): Promise<Document> {
    const { status, stdout, stderr } = await this.runJson(line);
    assert.equal(status, exit, `wn ${line.join(' ')}: ${stdout}${stderr}`);
    return onlyDocument(stdout);
  }

  /** Fails the test unless it is refused with this exit and code. Returns message and hint. */
  async refuses(line: readonly string[], exit: number, code: string): Promise<string> {
    const { error } = await this.json(line, exit);
    assert.equal(error?.code, code, `wn ${line.join(' ')}`);
    return `${error.message}\n${error.hint ?? ''}`;
  }

  write(path: string, content: string | Uint8Array): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true });
    writeFileSync(join(this.root, path), content);
  }
}

/** A workspace with one committed file on the first device, joined by the second. */
export async function twoDevices(
  folder: string,
  Kind = Device,
): Promise<readonly [Device, Device]> {
  const a = new Kind(join(folder, 'a'), 'a');
  mkdirSync(a.root);
  a.write('a.md', '---\nstatus: todo\n---\none\n\ntwo\n\nthree\n');
  await a.json(['init']);
  await a.json(['commit', '-m', 'import']);
  const ticket = join(folder, 'ticket');
  await a.json(['invite', '--act', 'write', '--via', a.root, '--out', ticket]);
  const joiner = new Kind(folder, 'b', folder);
  const b = new Kind(join(folder, 'b'), 'b');
  await joiner.json(['join', ticket, b.root]);
  return [a, b];
}
