/**
 * Runners race for one lock that a real storage decides, while a proxy drops and delays their
 * traffic and some holders are killed. There may never be two holders, nor a number drawn twice.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Seeded } from '../../sim/random.js';
import { Device, discard, scratch } from '../../support/device.js';
import { gitServer, whyNoGitServer } from '../../support/gitserver.js';
import { finished, startWn } from '../../support/program.js';
import { faultyProxy, type FaultyProxy } from '../support/faultyProxy.js';
import { s3Server, whyNoS3Server } from '../support/s3server.js';
import { Sshd, whyNoSshd } from '../support/sshd.js';

const WN = join(import.meta.dirname, '../../../bin/wn.js');

interface Access {
  readonly address: string;
  readonly env: Record<string, string>;
}

interface Server {
  readonly port: number;
  /** How a device reaches the server through a proxy at this port. */
  reach(port: number, device: string): Access;
  stop(): Promise<void>;
}

export const DECIDING_SERVERS = {
  Git: {
    whyNot: whyNoGitServer,
    faultRate: 0.01,
    async start(folder: string): Promise<Server> {
      const server = await gitServer(folder);
      server.create('lock.git');
      return {
        port: Number(new URL(server.url).port),
        reach: (port) => ({ address: `http://127.0.0.1:${port}/lock.git`, env: { HOME: folder } }),
        stop: () => server.close(),
      };
    },
  },
  SeaweedFS: {
    whyNot: whyNoS3Server,
    faultRate: 0.01,
    async start(folder: string): Promise<Server> {
      const server = await s3Server(folder);
      const env = { ...server.env, AWS_EC2_METADATA_DISABLED: 'true' };
      return {
        port: Number(new URL(server.endpoint).port),
        reach: (port) => ({ address: `s3://notes/team?endpoint=http://127.0.0.1:${port}`, env }),
        stop: () => server.stop(),
      };
    },
  },
  SFTP: {
    whyNot: whyNoSshd,
    // A decision takes many more round trips here.
    faultRate: 0.001,
    async start(folder: string): Promise<Server> {
      const sshd = await Sshd.start(join(folder, 'sshd'), ['Subsystem sftp internal-sftp']);
      mkdirSync(join(folder, 'nas'));
      const reach: Server['reach'] = (port, device) => {
        // Equal commands would share one login, so that each fault would hit all runners at once.
        const hosts = join(folder, `hosts-of-${device}`);
        writeFileSync(hosts, `[127.0.0.1]:${port} ${sshd.hostKey}\n`);
        const address = `sftp://${userInfo().username}@127.0.0.1:${port}${folder}/nas`;
        return { address, env: { WN_SSH_COMMAND: sshd.command(hosts), HOME: folder } };
      };
      return { port: sshd.port, reach, stop: () => sshd.stop() };
    },
  },
};

export interface StorageLockTerms {
  readonly server: keyof typeof DECIDING_SERVERS;
  readonly seed: number;
  readonly runners: number;
  /** How often the lock is taken in all. */
  readonly turns: number;
  /** Each holder with a multiple of this number is killed. */
  readonly killEvery: number;
  readonly leaseS: number;
  readonly lateMsMax: number;
}

/**
 * Each line of the log begins with its writer's token. The holder that is to be killed writes lines
 * for as long as it lives.
 */
const DRAW = `log=$1 every=$2; shift 2
echo "$WN_TOKEN holds" >> "$log"
n=$(($(sed -n 's/^number: //p' lock.md) + 1))
"$@" set lock.md number=$n -q && echo "$WN_TOKEN drew $n" >> "$log"
if [ $(($(grep -c holds "$log") % every)) = 0 ]; then
  echo "$WN_TOKEN $WN_HOME is to be killed" >> "$log"
  while sleep 0.2; do echo "$WN_TOKEN lives" >> "$log"; done
fi
echo "$WN_TOKEN ends" >> "$log"`;

export async function runStorageLock(terms: StorageLockTerms): Promise<string> {
  const folder = scratch();
  const kind = DECIDING_SERVERS[terms.server];
  const server = await kind.start(join(folder, 'server'));
  const proxy = await faultyProxy(server.port, new Seeded(terms.seed), terms.lateMsMax);
  try {
    const runners = await setUp(folder, (name) => server.reach(proxy.port, name), terms.runners);
    const log = join(folder, 'log');
    writeFileSync(log, '');
    const lines = (): string[] => readFileSync(log, 'utf8').split('\n').slice(0, -1);
    const startMs = performance.now();
    proxy.faultRate = kind.faultRate;
    const failures = await race(runners, log, lines, terms);
    return `${terms.server}: ${check(lines(), proxy)}; ${failures} commands failed; ${Math.round((performance.now() - startMs) / 1_000)} s`;
  } finally {
    proxy.close();
    await server.stop();
    discard(folder);
  }
}

async function setUp(
  folder: string,
  accessOf: (device: string) => Access,
  count: number,
): Promise<Device[]> {
  const { address, env } = accessOf('desk');
  const desk = new Device(join(folder, 'desk'), 'desk').with(env);
  desk.write('lock.md', '---\nnumber: 0\n---\n');
  await desk.json(['init', '--no-recovery-key']);
  await desk.json(['commit', '-m', 'start']);
  await desk.json(['anchors', 'add', address]);
  const ticket = join(folder, 'ticket');
  await desk.json(['invite', '--act', 'write,strong', '--out', ticket]);
  const runners: Device[] = [];
  for (let n = 1; n <= count; n++) {
    const name = `runner-${n}`;
    const runner = new Device(join(folder, name), name).with(accessOf(name).env);
    await runner.in(folder).json(['join', ticket, runner.root]);
    runners.push(runner);
  }
  return runners;
}

/** Returns the number of commands that failed although they weren't killed. */
async function race(
  runners: readonly Device[],
  log: string,
  lines: () => string[],
  { turns, killEvery, leaseS }: StorageLockTerms,
): Promise<number> {
  const command = ['sh', '-c', DRAW, 'draw', log, String(killEvery), process.execPath, WN];
  const line = ['claim', 'lock.md', '--for', `${leaseS}s`, '--wait', '30m', '--', ...command];
  const count = (word: string): number => lines().filter((each) => each.includes(word)).length;
  // On a busy machine, a short lease can end before its holder has drawn a number.
  const isOver = (): boolean => count(' holds') > turns && count(' drew ') > turns / 2;
  let failures = 0;
  const run = async ({ root, home, env }: Device): Promise<void> => {
    const deaths = (): number => lines().filter((each) => each.includes(` ${home} `)).length;
    while (!isOver()) {
      const before = deaths();
      const child = startWn(['-C', root, ...line], { env: { ...env, WN_HOME: home } });
      const end = finished(child);
      while (child.exitCode === null && child.signalCode === null) {
        if (deaths() > before || isOver()) child.kill('SIGKILL');
        await pause(100);
      }
      const { status, signal, stderr } = await end;
      if (signal !== null || status === 0) continue;
      // The storage may be out of reach for a moment, and a lease may end meanwhile.
      assert.ok([13, 14].includes(status ?? 0), `exit ${status}: ${stderr}`);
      assert.doesNotMatch(stderr, /has lost decisions|is damaged|whose key/);
      failures += 1;
    }
  };
  await Promise.all(runners.map(run));
  return failures;
}

function check(lines: readonly string[], { faults }: FaultyProxy): string {
  const tokens = lines.map((line) => parseInt(line, 10));
  const late = tokens.findIndex((token, at) => token < (tokens[at - 1] ?? 0));
  assert.equal(late, -1, `two holders:\n${lines.slice(late - 3, late + 3).join('\n')}`);
  const holders = lines.filter((line) => line.endsWith('holds'));
  assert.equal(new Set(holders).size, holders.length, 'two holders had one token');
  const drawn = lines.flatMap((line) => /drew (\d+)/.exec(line)?.[1] ?? []).map(Number);
  assert.ok(
    drawn.every((number, at) => number > (drawn[at - 1] ?? 0)),
    `drawn: ${drawn.join()}`,
  );
  assert.ok(drawn.length >= holders.length / 2, `only ${drawn.length} holders drew a number`);
  const killed = lines.filter((line) => line.endsWith('killed')).length;
  return (
    `${holders.length} holders, one at a time, drew ${drawn.length} numbers, each once; ` +
    `${killed} killed; ${faults.dropped} connections dropped, ${faults.late} delays`
  );
}
