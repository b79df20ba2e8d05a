/**
 * A workspace with an anchor that votes, and a ticket for workers. It is in a network namespace
 * without a route out, because schedulers listen on all addresses and Nix calls public hosts.
 */
import assert from 'node:assert/strict';
import { execFile, spawn, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { AnchorProcess } from '../../../support/anchor.js';
import { Device, discard, scratch } from '../../../support/device.js';
import { environment, ROOT } from '../../../support/program.js';
import { Network, whyNoNamespaces } from '../../support/namespaces.js';

/** An address of the namespace besides loopback, which a virtual machine can reach, too. */
export const SITE_ADDRESS = '10.77.0.1';
export const DEPLOY = join(ROOT, 'deploy');
const LOG_CHARS = 2_000;

type Variables = Readonly<Record<string, string>>;

export class Site {
  readonly folder = scratch();
  readonly ticket = join(this.folder, 'ticket');
  readonly metrics = `http://${SITE_ADDRESS}:5001/metrics`;
  readonly desk: Device;
  private readonly network = new Network();
  readonly launcher = this.network.node('site').launcher;

  constructor() {
    this.desk = new Device(join(this.folder, 'desk'), 'desk').startedBy(this.launcher);
  }

  async begin(): Promise<void> {
    const { desk, folder, launcher } = this;
    await this.run(['ip', 'address', 'add', `${SITE_ADDRESS}/32`, 'dev', 'lo']);
    for (const path of [desk.root, join(folder, 'anchor'), join(folder, 'bin')]) fs.mkdirSync(path);
    fs.symlinkSync(join(ROOT, 'bin/wn.js'), join(folder, 'bin/wn'));
    const [listen, http] = [`${SITE_ADDRESS}:5000`, `${SITE_ADDRESS}:5001`];
    const anchor = await AnchorProcess.start(join(folder, 'anchor'), { launcher, listen, http });
    desk.write('a.txt', 'a');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'import']);
    await desk.json(['anchors', 'add', anchor.address, '--timeout', '60s']);
    const { stdout } = await desk.run(['remote', 'list']);
    const address = /wn:\/\/\S+/.exec(stdout)?.[0] ?? assert.fail(stdout);
    const rights = ['--act', 'write,strong,execute'];
    await desk.json(['invite', ...rights, '--via', address, '--out', this.ticket]);
    await desk.json(['sync']);
  }

  private env(more: Variables): NodeJS.ProcessEnv {
    const PATH = `${join(this.folder, 'bin')}:${process.env['PATH']}`;
    return environment({ PATH, HOME: this.folder, ...more });
  }

  /** Runs a program in the namespace, with `wn` on its path. Throws unless it exits with 0. */
  run(words: readonly string[], env: Variables = {}): Promise<{ stdout: string; stderr: string }> {
    const [program = '', ...args] = [...this.launcher, ...words];
    const options = { env: this.env(env), cwd: this.folder, maxBuffer: 2 ** 26 };
    return promisify(execFile)(program, args, options).catch((error: Error & { stdout: string }) =>
      assert.fail(`${error.message}${error.stdout.slice(-LOG_CHARS)}`),
    );
  }

  /** Starts a server in the namespace. It runs until `close`. */
  start(name: string, words: readonly string[], env: Variables = {}): void {
    const [program = '', ...args] = [...this.launcher, ...words];
    const log = fs.openSync(join(this.folder, `${name}.log`), 'w');
    const options = { env: this.env(env), cwd: this.folder };
    spawn(program, args, { ...options, stdio: ['ignore', log, log] });
    fs.closeSync(log);
  }

  /** Submits jobs with these words, and sends them to the anchor. */
  async submit(count: number, words: readonly string[]): Promise<void> {
    const line = `${JSON.stringify(['job', 'submit', ...words])}\n`;
    const { status, stdout, stderr } = await this.desk.run(['batch'], line.repeat(count));
    assert.equal(status, 0, stdout + stderr);
    await this.desk.json(['sync']);
  }

  /** The files of all jobs after a sync, and what the first attempt of each has printed. */
  async jobs(): Promise<readonly { readonly file: string; readonly printed: string }[]> {
    await this.desk.json(['sync']);
    const folder = join(this.desk.root, 'jobs');
    const read = (path: string): string =>
      fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '';
    const names = fs.readdirSync(folder).filter((name) => name.endsWith('.md'));
    return names.sort().map((name) => ({
      file: read(join(folder, name)),
      printed: read(join(folder, name.replace(/md$/, '1.txt'))),
    }));
  }

  printLogs(): void {
    for (const name of fs.readdirSync(this.folder).filter((each) => /\.(log|out)$/.test(each))) {
      console.log(
        `${name}:\n${fs.readFileSync(join(this.folder, name), 'utf8').slice(-LOG_CHARS)}`,
      );
    }
  }

  close(): void {
    this.network.close();
    discard(this.folder);
  }
}

/** `programs` has the source of each program. Returns a line for each that isn't installed. */
export function missingPrograms(programs: Variables): string[] {
  return Object.entries(programs)
    .filter(([program]) => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0)
    .map(([program, source]) => `no ${program} here: install ${source}`);
}

/** Fails with all the `programs` that `work` needs and that are missing. */
export async function withSite(
  programs: Variables,
  work: (site: Site) => Promise<string>,
): Promise<string> {
  const why = [whyNoNamespaces() ?? [], missingPrograms(programs)].flat();
  assert.ok(why.length === 0, why.join('\n'));
  const site = new Site();
  try {
    await site.begin();
    return await work(site);
  } catch (error) {
    site.printLogs();
    throw error;
  } finally {
    site.close();
  }
}
