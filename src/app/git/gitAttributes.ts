/**
 * Lets Git look up attributes and apply its built-in conversions, in a scratch repository. That
 * repository borrows the source's objects but has no settings, so Git knows no filter to run.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { GitRepositoryReader } from '../../node/readGit.js';
import type { Context } from '../workspace/context.js';
import { runGit, startGit, type GitProcess } from './runGit.js';
import { SYSTEM } from '../../node/system/current.js';

const NAMES = ['filter', 'eol', 'ident', 'working-tree-encoding'];

export interface FileAttributes {
  readonly filter: string | null;
  /** Whether `convert` may change the content. */
  readonly needsConversion: boolean;
}

export class GitAttributes {
  private readonly scratch = fs.mkdtempSync(join(tmpdir(), 'wn-import-'));
  private readonly env: Context['env'];
  private lookup: { readonly git: GitProcess; readonly output: AsyncIterator<string> } | null =
    null;

  constructor(
    private readonly source: GitRepositoryReader,
    private readonly userEnv: Context['env'],
  ) {
    const others = Object.entries(userEnv).filter(([name]) => !/^GIT_CONFIG/i.test(name));
    const empty = join(this.scratch, '.git/no-settings');
    const noSettings = { HOME: empty, XDG_CONFIG_HOME: empty, GIT_CONFIG_NOSYSTEM: '1' };
    this.env = { ...Object.fromEntries(others), ...noSettings };
  }

  /** Starts over with these `.gitattributes` files. Paths are from the top of the repository. */
  async load(files: ReadonlyMap<string, Buffer>, format: 'sha1' | 'sha256'): Promise<void> {
    await this.endLookup();
    for (const name of fs.readdirSync(this.scratch))
      fs.rmSync(join(this.scratch, name), { recursive: true });
    await runGit(['init', '--template=', `--object-format=${format}`, this.scratch], this.env);
    const { gitFolder } = this.source;
    this.write('.git/objects/info/alternates', `${join(gitFolder, 'objects')}\n`);
    const local = join(gitFolder, 'info/attributes');
    if (fs.existsSync(local)) this.write('.git/info/attributes', fs.readFileSync(local));
    const global = this.globalFile();
    if (global !== null) this.write('.git/no-settings/git/attributes', fs.readFileSync(global));
    for (const [path, content] of files) this.write(path, content);
    const git = this.start('check-attr', '--stdin', '-z', ...NAMES);
    this.lookup = { git, output: git.child.stdout.setEncoding('utf8')[Symbol.asyncIterator]() };
  }

  /** Git answers with a path, a name and a value for each attribute, each ended by a zero byte. */
  async get(path: string): Promise<FileAttributes> {
    const { git, output } = this.lookup!;
    git.child.stdin.write(`./${path}\0`);
    let answer = '';
    while (answer.split('\0').length <= 3 * NAMES.length) {
      const next = await output.next();
      if (next.done === true) {
        await git.ended;
        throw new Error(`git check-attr ended without an answer for ${path}`);
      }
      answer += next.value;
    }
    const [filter = null, eol, ident, encoding] = answer
      .split('\0')
      .filter((_, index) => index % 3 === 2)
      .map((value) => (value === 'unspecified' || value === 'unset' ? null : value));
    return { filter, needsConversion: eol === 'crlf' || ident === 'set' || encoding !== null };
  }

  /**
   * Returns Git's complaint, or an empty string: Git exits with 0 even if it can't encode the text.
   * Each file takes a process, because `--batch` announces the size before the conversion.
   */
  async convert(path: string, id: string, write: (piece: Buffer) => void): Promise<string> {
    const { child, ended } = this.start('cat-file', '--filters', `--path=${path}`, id);
    let errors = '';
    child.stderr.on('data', (text: string) => (errors += text));
    child.stdin.end();
    for await (const piece of child.stdout) write(piece as Buffer);
    await ended;
    return /^error: (.*)/m.exec(errors)?.[1] ?? '';
  }

  async close(): Promise<void> {
    await this.endLookup();
    fs.rmSync(this.scratch, { recursive: true });
  }

  private async endLookup(): Promise<void> {
    this.lookup?.git.child.stdin.end();
    this.lookup?.git.child.stdout.destroy();
    await this.lookup?.git.ended.catch(() => undefined);
    this.lookup = null;
  }

  /** The user's attributes for all repositories. */
  private globalFile(): string | null {
    const { userEnv } = this;
    const { HOME = userEnv[SYSTEM.programs.homeVariable] ?? '', XDG_CONFIG_HOME = '' } = userEnv;
    const file =
      this.source.settings?.get('core.attributesfile')?.replace(/^~(?=\/)/, () => HOME) ??
      join(XDG_CONFIG_HOME === '' ? join(HOME, '.config') : XDG_CONFIG_HOME, 'git/attributes');
    const path = resolve(this.source.gitFolder, '..', file);
    return fs.statSync(path, { throwIfNoEntry: false })?.isFile() === true ? path : null;
  }

  private start(...args: string[]): GitProcess {
    return startGit(['-C', this.scratch, '-c', 'core.eol=lf', ...args], {
      ...this.env,
      LC_ALL: 'C',
    });
  }

  private write(path: string, content: string | Buffer): void {
    fs.mkdirSync(dirname(join(this.scratch, path)), { recursive: true });
    fs.writeFileSync(join(this.scratch, path), content);
  }
}
