/**
 * Benchmarks syncs over a Git host against Git itself: the same HTTPS server with a password, on
 * loopback, alternating in one run. Run it with `npm run bench:git`.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Authority } from '../test/support/authority.js';
import { GIT_LOGIN, gitServer, gitUser, whyNoGitServer } from '../test/support/gitserver.js';
import { paired, row, run, type Row } from './measure.js';
import { exitIfMissing } from './needs.js';
import { writeSection } from './results.js';

const RUNS = 9;
const BIN = join(import.meta.dirname, '../bin/wn.js');
/** Makes this script the server, since a benchmark's own process waits for its commands. */
const SERVE = 'serve';

async function serve(folder: string): Promise<void> {
  const authority = new Authority();
  const certificate = authority.issue({ names: ['127.0.0.1'] });
  writeFileSync(join(folder, 'ca.pem'), authority.cert);
  const server = await gitServer(join(folder, 'server'), { login: GIT_LOGIN, certificate });
  for (const name of ['wn.git', 'git.git']) server.create(name);
  process.send?.(server.url);
}

class Devices {
  private constructor(
    private readonly folder: string,
    private readonly server: ChildProcess,
    private readonly url: string,
    private readonly env: Record<string, string>,
  ) {}

  static async start(): Promise<Devices> {
    const folder = mkdtempSync(join(tmpdir(), 'wn-bench-'));
    const server = spawn(
      process.execPath,
      [...process.execArgv, import.meta.filename, SERVE, folder],
      { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] },
    );
    const [url] = (await once(server, 'message')) as [string];
    const env = {
      ...gitUser(folder, url),
      NODE_EXTRA_CA_CERTS: join(folder, 'ca.pem'),
      GIT_SSL_CAINFO: join(folder, 'ca.pem'),
    };
    const user = { GIT_AUTHOR_NAME: 'b', GIT_AUTHOR_EMAIL: 'b@b' };
    const committer = { GIT_COMMITTER_NAME: 'b', GIT_COMMITTER_EMAIL: 'b@b' };
    return new Devices(folder, server, url, { ...env, ...user, ...committer });
  }

  async stop(): Promise<void> {
    const gone = once(this.server, 'exit');
    this.server.kill();
    await gone;
    rmSync(this.folder, { recursive: true, force: true });
  }

  wn(folder: string, ...words: string[]): number {
    return this.run([process.execPath, BIN, ...words], folder);
  }

  git(folder: string, ...words: string[]): number {
    return this.run(['git', ...words], folder);
  }

  write(path: string, text: string): void {
    writeFileSync(join(this.folder, path), text);
  }

  /** Two copies of a workspace, and two clones that have a branch each. */
  prepare(): void {
    mkdirSync(join(this.folder, 'desk'));
    this.write('desk/a.md', '# A\n');
    this.wn('desk', 'init', '--no-recovery-key');
    this.wn('desk', 'remote', 'add', 'origin', `${this.url}/wn.git`);
    this.wn('desk', 'sync', '-m', 'a');
    this.wn('.', 'clone', `${this.url}/wn.git`, 'lap');
    for (const name of ['git-desk', 'git-lap']) {
      this.git('.', 'clone', '-q', `${this.url}/git.git`, name);
      this.git(name, 'checkout', '-q', '-b', name);
    }
  }

  private run(command: readonly string[], folder: string): number {
    return run(command, { cwd: join(this.folder, folder), env: this.env }).wallMs;
  }
}

function measure(devices: Devices): Row[] {
  devices.prepare();
  let n = 0;
  const syncBothWays = (): number => {
    n++;
    devices.write('desk/desk.md', `${n}\n`);
    devices.wn('desk', 'sync', '-m', 'x');
    devices.write('lap/lap.md', `${n}\n`);
    devices.wn('lap', 'commit', '-m', 'x');
    return devices.wn('lap', 'sync');
  };
  const commitGit = (name: string): void => {
    devices.write(`${name}/${name}.md`, `${n}\n`);
    devices.git(name, 'add', '.');
    devices.git(name, 'commit', '-qm', 'x');
  };
  const fetchAndPush = (): number =>
    devices.git('git-lap', 'fetch', '-q') +
    devices.git('git-lap', 'push', '-q', 'origin', 'git-lap');
  const gitBothWays = (): number => {
    commitGit('git-desk');
    devices.git('git-desk', 'push', '-q', 'origin', 'git-desk');
    commitGit('git-lap');
    return fetchAndPush();
  };
  const compare = (what: string, ours: () => number, theirs: () => number): Row => {
    const { a, b, ratio } = paired(RUNS, ours, theirs);
    const peer = `\`git fetch && git push\` ${b.toFixed(0)} ms`;
    return row(what, `${a.toFixed(0)} ms`, peer, ratio);
  };
  const claim = (): number => {
    devices.wn('desk', 'claim', 'a.md');
    devices.wn('desk', 'release', 'a.md');
    const ms = devices.wn('lap', 'claim', 'a.md');
    devices.wn('lap', 'release', 'a.md');
    n++;
    return ms;
  };
  const syncs = [
    compare('`wn sync` that gets a commit and sends one', syncBothWays, gitBothWays),
    compare('`wn sync` with nothing to do', () => devices.wn('lap', 'sync'), fetchAndPush),
  ];
  devices.wn('desk', 'anchors', 'add', 'origin');
  devices.wn('lap', 'sync');
  return [
    ...syncs,
    compare('`wn claim` after another copy’s release, decided by Git', claim, gitBothWays),
  ];
}

const [role, folder = ''] = process.argv.slice(2);
if (role === SERVE) {
  await serve(folder);
} else {
  exitIfMissing(whyNoGitServer);
  const devices = await Devices.start();
  try {
    const rows = measure(devices);
    for (const { measure, ours, peer, ratio } of rows) {
      console.log(`${measure}: ${ours}; ${peer}; ${ratio}`);
    }
    writeSection(
      'bench:git',
      `Medians of ${RUNS}, interleaved with the peer in one run, over HTTPS on loopback; whole commands with the start of their programs.`,
      rows,
    );
  } finally {
    await devices.stop();
  }
}
