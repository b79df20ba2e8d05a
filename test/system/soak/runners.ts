/** Runners that join through a real storage, write one file each, and vanish. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { Device, discard, scratch } from '../../support/device.js';
import { gitServer } from '../../support/gitserver.js';
import { STORAGE_SERVICES } from '../support/storageServices.js';

export const SERVICES = Object.entries(STORAGE_SERVICES);
const FOLDERS_MAX = 19;
const AT_ONCE = 5;

class Pipeline {
  readonly desk: Device;
  private readonly ticket: string;

  constructor(
    private readonly top: string,
    private readonly env: Readonly<Record<string, string>>,
  ) {
    this.desk = new Device(join(top, 'desk'), 'desk', top, env);
    this.ticket = join(top, 'ticket');
  }

  async begin(address: string): Promise<void> {
    this.desk.write('runs/desk.txt', 'desk\n');
    await this.desk.json(['init', '--no-recovery-key']);
    await this.desk.json(['remote', 'add', 'origin', address]);
    await this.desk.json(['sync', '-m', 'import']);
    await this.desk.json(['invite', '--out', this.ticket]);
  }

  async join(name: string, flags: readonly string[], launcher: readonly string[] = []) {
    const device = new Device(join(this.top, name), name, this.top, this.env, launcher);
    await device.in(this.top).json(['join', this.ticket, device.root, ...flags]);
    return device;
  }

  async run(number: number, flags: readonly string[]): Promise<void> {
    const runner = await this.join(`run${number}`, flags);
    await write(runner, runner.name);
    discard(runner.root);
  }
}

async function write(device: Device, name: string): Promise<void> {
  device.write(`runs/${name}.txt`, `${name}\n`);
  await device.json(['sync', '-m', name]);
}

const runsAt = ({ root }: Device): number => readdirSync(join(root, 'runs')).length;

/** Checks the number of branches, and all bytes that the server sends for `wn join`. */
export async function runRunnersOnGit(count: number): Promise<string> {
  const top = scratch();
  const sockets = new Map<{ readonly bytesWritten: number }, number>();
  const server = await gitServer(join(top, 'server'), {
    instead: ({ socket }) => {
      if (!sockets.has(socket)) sockets.set(socket, socket.bytesWritten);
      return false;
    },
  });
  const branches = (): number =>
    execFileSync('git', ['-C', join(top, 'server/state.git'), 'for-each-ref'], { encoding: 'utf8' })
      .trimEnd()
      .split('\n').length;
  try {
    const pipeline = new Pipeline(top, { HOME: top, PATH: process.env['PATH'] ?? '' });
    await pipeline.begin(server.create('state.git'));
    let most = 0;
    for (let number = 1; number <= count; number++) {
      await pipeline.run(number, number % 2 === 0 ? ['--as', 'ci'] : []);
      most = Math.max(most, branches());
    }
    sockets.clear();
    const last = await pipeline.join('last', ['--as', 'ci']);
    await last.json(['sync']);
    const sent = [...sockets].reduce((sum, [socket, was]) => sum + socket.bytesWritten - was, 0);
    assert.equal(runsAt(last), count + 1);
    await pipeline.desk.json(['pull']);
    await pipeline.desk.json(['bundle', join(top, 'bundle')]);
    const packed = deflateRawSync(readFileSync(join(top, 'bundle'))).byteLength;
    const figures = `${branches()} branches, never more than ${most}; a new runner downloads ${sent} bytes; a compressed bundle has ${packed}`;
    assert(most <= FOLDERS_MAX && sent <= 2 * packed, figures);
    return figures;
  } finally {
    await server.close();
    discard(top);
  }
}

/**
 * Runners merge folders at the same time, while `desk` and `lap` write again after each merge of
 * theirs. The seed chooses the kind of storage. `launcher` starts the program of `lap`.
 */
export async function runRunnersAtOnce(
  seed: number,
  count: number,
  launcher: readonly string[] = [],
): Promise<string> {
  const [kind, { start }] = SERVICES[seed % SERVICES.length]!;
  const top = scratch();
  const service = await start(top);
  try {
    const pipeline = new Pipeline(top, service.env);
    await pipeline.begin(service.address);
    const lap = await pipeline.join('lap', [], launcher);
    const rounds = count / AT_ONCE;
    for (let round = 0; round < rounds; round++) {
      const numbers = Array.from({ length: AT_ONCE }, (_, at) => round * AT_ONCE + at);
      await Promise.all([
        ...numbers.map((number) => pipeline.run(number, ['--as', 'ci'])),
        write(lap, `lap${round}`),
        write(pipeline.desk, `desk${round}`),
      ]);
    }
    // These two come first, so that no other device can store again what a merge has lost.
    const fresh = await pipeline.join('fresh', ['--as', 'ci']);
    const late = await pipeline.join('late', [], launcher);
    for (const device of [lap, pipeline.desk]) await device.json(['sync']);
    for (const device of [fresh, late, lap, pipeline.desk]) {
      assert.equal(runsAt(device), 1 + count + 2 * rounds, `${kind}: files of ${device.name}`);
    }
    // A runner names few other runners. The program of `lap` must still see what it had seen.
    await fresh.json(['rm', 'runs/run0.txt']);
    await fresh.json(['mv', 'runs/run1.txt', 'runs/moved.txt']);
    fresh.write('runs/run2.txt', 'edited\n');
    await fresh.json(['sync', '-m', 'tidy']);
    await lap.json(['sync']);
    assert.deepEqual(readdirSync(join(lap.root, 'runs')), readdirSync(join(fresh.root, 'runs')));
    assert.equal(readFileSync(join(lap.root, 'runs/run2.txt'), 'utf8'), 'edited\n');
    assert.deepEqual((await lap.json(['conflicts'])).result?.['items'], []);
    const storage = service.files();
    const names = (await storage.list('')).map(({ name }) => name.replace(/[^/]*$/, ''));
    await storage.close();
    const figures = `${kind}: ${new Set(names).size} folders`;
    assert(new Set(names).size <= FOLDERS_MAX, figures);
    return figures;
  } finally {
    await service.stop();
    discard(top);
  }
}
