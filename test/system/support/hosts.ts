/**
 * Linux hosts on one switch, each with its own name, network, home folder and crontab. They have no
 * route to the machine's network. Needs root, iproute2, util-linux, OpenSSH, cron and faketime.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from '../../support/program.js';
import { whyNo } from '../../support/skip.js';
import { type Network, whyNoNamespaces, type Node } from './namespaces.js';
import { KEY_EXCHANGE, keygen, whyNoSshd } from './sshd.js';

/** Hides the machine's own cron jobs too, which a host's cron must not run. */
const ENTER_HOST = `
hostname "$1"
for path in etc/hosts etc/passwd etc/crontab etc/cron.d var/spool/cron run $2; do
  mount --bind "$0/$path" "/$path"
done
shift 2
exec "$@"`;

export function whyNoHosts(): string | null {
  const noCron = fs.existsSync('/usr/sbin/cron') ? null : 'no cron here: install cron';
  return whyNoNamespaces() ?? whyNoSshd() ?? noCron ?? whyNo('faketime', '--version', 'faketime');
}

export interface Ending {
  readonly exit: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class Host {
  readonly home: string;
  private readonly folder: string;
  private readonly path: string;
  private readonly ownFolders = new Set<string>();
  /** The process whose namespaces all commands enter. */
  private holder: number | undefined;

  constructor(
    readonly name: string,
    readonly node: Node,
    private readonly top: string,
  ) {
    this.folder = join(top, name);
    this.home = join(this.folder, 'home');
    this.path = `${top}/bin:${dirname(process.execPath)}:/usr/sbin:/usr/bin:/sbin:/bin`;
  }

  install(hostsFile: string): void {
    const key = (name: string): string => fs.readFileSync(join(this.top, name), 'utf8');
    const others = fs.readFileSync('/etc/passwd', 'utf8').replace(/^root:.*\n/m, '');
    for (const path of [
      'etc/cron.d',
      'var/spool/cron/crontabs',
      'run/sshd',
      'run/user',
      'home/.ssh',
    ]) {
      fs.mkdirSync(join(this.folder, path), { recursive: true });
    }
    const files = {
      'etc/hosts': hostsFile,
      'etc/passwd': `root:x:0:0:root:${this.home}:/bin/bash\n${others}`,
      'etc/crontab': '',
      'home/.ssh/id_ed25519': key('user-key'),
      'home/.ssh/authorized_keys': key('user-key.pub'),
      'home/.ssh/known_hosts': `* ${key('host-key.pub')}`,
    };
    for (const [path, text] of Object.entries(files)) {
      fs.writeFileSync(join(this.folder, path), text, { mode: 0o600 });
    }
  }

  /** Gives the host its own, empty folder at a path such as `srv`. Returns the place outside the host. */
  own(path: string): string {
    this.ownFolders.add(path);
    fs.mkdirSync(join(this.folder, path), { recursive: true });
    return join(this.folder, path);
  }

  /**
   * Later commands share their namespaces, as on a real host. Otherwise each gets new ones, and the
   * warm process would serve none. Call `own` first.
   */
  async shareNamespaces(): Promise<void> {
    const { child } = await this.start(`sh -c 'echo entered; exec sleep infinity'`, /entered/);
    this.holder = child.pid;
  }

  /** Starts `wn batch` in a folder. `ask` throws unless the line succeeds. */
  batch(folder: string): { ask(line: string): Promise<void>; close(): Promise<void> } {
    const child = spawn(...this.invocation(`cd ${folder} && exec wn batch`, {}));
    const answers = createInterface(child.stdout)[Symbol.asyncIterator]();
    return {
      ask: async (line) => {
        child.stdin.write(`${line}\n`);
        const answer = String((await answers.next()).value);
        if (!answer.startsWith('{"ok":true')) throw new Error(`${this.name}: ${line}\n${answer}`);
      },
      close: async () => {
        child.stdin.end();
        await once(child, 'close');
      },
    };
  }

  /** Returns the script's output. Throws if one of its commands fails. */
  async run(script: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const { exit, stdout, stderr } = await this.attempt(script, variables);
    if (exit === 0) return stdout;
    throw new Error(`${this.name}$ ${script}\nended with ${exit}\n${stdout}${stderr}`);
  }

  /** Runs the script until one of its commands fails. */
  attempt(script: string, variables: Readonly<Record<string, string>> = {}): Promise<Ending> {
    return new Promise((resolve) => {
      execFile(...this.invocation(script, variables), (error, stdout, stderr) =>
        resolve({ exit: error === null ? 0 : Number(error.code ?? -1), stdout, stderr }),
      );
    });
  }

  spawn(script: string, variables: Readonly<Record<string, string>> = {}) {
    return spawn(...this.invocation(script, variables));
  }

  /** Starts a server, and resolves once it has printed `ready`, with the match. */
  start(command: string, ready: RegExp): Promise<{ child: ChildProcess; match: string }> {
    const child = spawn(...this.invocation(`exec ${command} 2>&1`, {}));
    let output = '';
    return new Promise((resolve, reject) => {
      child.stdout.on('data', (chunk: Buffer) => {
        output = (output + chunk.toString()).slice(-10_000);
        const [match] = ready.exec(output) ?? [];
        if (match !== undefined) resolve({ child, match });
      });
      child.once('close', () => reject(new Error(`${this.name}$ ${command}\n${output}`)));
    });
  }

  /** Returns a function that gives the server's log so far. */
  async startSshd(port = 22, more = ''): Promise<() => string> {
    const options = `-p ${port} -h ${this.top}/host-key -o StrictModes=no -o PermitRootLogin=yes -o Subsystem='sftp internal-sftp' -o SetEnv=PATH=${this.path}`;
    const { child } = await this.start(
      `/usr/sbin/sshd -D -e -f /dev/null -o ${KEY_EXCHANGE} ${options} ${more}`,
      /Server listening/,
    );
    let log = '';
    child.stdout!.on('data', (chunk: Buffer) => (log += chunk.toString()));
    return () => log;
  }

  /** Cron's clock runs `speed` times as fast. Its jobs don't inherit that, and see the real time. */
  startCron(speed = 6): void {
    // A killed faketime leaves these files, and the next one with that process id refuses to start.
    const clear = 'rm -f /dev/shm/sem.faketime_sem_$$ /dev/shm/faketime_shm_$$';
    const cron = `exec faketime -f '+0 x${speed}' cron -f > /dev/null 2>&1`;
    spawn(...this.invocation(`${clear}; ${cron}`, {}));
  }

  private invocation(script: string, variables: Readonly<Record<string, string>>) {
    const create = [
      ...this.node.launcher,
      ...['unshare', '--mount', '--uts', 'sh', '-ec', ENTER_HOST, this.folder, this.name],
      [...this.ownFolders].join(' '),
    ];
    const enter = ['nsenter', `-t${this.holder}`, '-m', '-u', '-n', 'env', '-C', this.home];
    const [command = '', ...args] = [
      ...(this.holder === undefined ? create : enter),
      ...['bash', '-eo', 'pipefail', '-c', script],
    ];
    // Otherwise the hosts of all tests would share their open SSH logins, in /tmp.
    const own = { PATH: this.path, HOME: this.home, XDG_RUNTIME_DIR: '/run/user' };
    const env = { ...own, WN_KEEP_WARM: '0', ...variables };
    return [command, args, { cwd: env.HOME, env }] as const;
  }
}

/**
 * All hosts see the machine's processes, and `wn` looks there for a cron daemon. Without this
 * process, a test's result would depend on whether another test runs a daemon at that moment.
 */
function startIdleCron(network: Network, top: string): void {
  fs.symlinkSync('/bin/sleep', join(top, 'cron'));
  const [command = '', ...args] = network.node('cron').launcher;
  spawn(command, [...args, join(top, 'cron'), 'infinity'], { stdio: 'ignore' }).unref();
}

/** Each host knows the others as NAME and NAME.example. Closing `network` ends their processes. */
export function createHosts(
  network: Network,
  top: string,
  names: readonly string[],
): ReadonlyMap<string, Host> {
  fs.mkdirSync(join(top, 'bin'));
  fs.symlinkSync(join(ROOT, 'bin/wn.js'), join(top, 'bin/wn'));
  for (const key of ['user-key', 'host-key']) keygen(join(top, key), '');
  const hosts = names.map((name) => new Host(name, network.node(name), top));
  startIdleCron(network, top);
  network.bridge(hosts.map(({ node }) => node));
  const lines = hosts.map(({ name, node }) => `${node.address} ${name} ${name}.example\n`);
  for (const host of hosts) host.install(`127.0.0.1 localhost\n${lines.join('')}`);
  return new Map(hosts.map((host) => [host.name, host]));
}
