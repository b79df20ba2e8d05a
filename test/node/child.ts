/**
 * A separate process for tests that kill one or watch it from outside. Usage: `child.ts <what>
 * <root>`. Its output is one JSON value a line.
 */
import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { openKeyValue } from '../../src/node/index/keyValue.js';
import { loadOrCreateDeviceKey } from '../../src/node/home.js';
import { openDiskStorage } from '../../src/node/disk/storage.js';
import { killIfWnDies } from '../../src/node/system/watchdog.js';
import { WnError } from '../../src/core/errors.js';

const [what = '', root = ''] = process.argv.slice(2);

function say(value: unknown): void {
  process.stdout.write(`${JSON.stringify(value)}\n`);
}

async function outcome(run: Promise<unknown>): Promise<unknown> {
  try {
    return { value: (await run) ?? null };
  } catch (error) {
    return { code: error instanceof WnError ? error.code : String(error) };
  }
}

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text));

const roles: Readonly<Record<string, () => Promise<void>>> = {
  /** `root` is a list of process ids. */
  async 'watch-all-but-second'() {
    (JSON.parse(root) as number[]).map((pid) => killIfWnDies(pid))[1]!();
    say('watching');
    await pause(60_000);
  },
  /** Holds the lock for as long as it lives. */
  async 'hold-lock'() {
    const release = await openDiskStorage(root).lock('lock');
    say({ held: release !== null });
    setInterval(() => release === null, 60_000);
  },

  /** Writes without end, and reports what was acknowledged. */
  async 'write-on'() {
    const storage = openDiskStorage(root);
    for (let round = 0; ; round++) {
      await storage.appendAll([
        { path: 'log/a', bytes: bytes(`${round}\n`) },
        { path: 'log/b', bytes: bytes(`${round}\n`) },
      ]);
      await storage.replace('settings', bytes(`<${String(round).repeat(2_000)}>`));
      await storage.create(`keys/${round}`, bytes(`<${String(round).repeat(2_000)}>`));
      say(round);
    }
  },

  /** Reports each call's outcome, while strace makes calls fail. */
  async 'write-once'() {
    const storage = openDiskStorage(root);
    say(await outcome(storage.create('created', bytes('whole'))));
    say(await outcome(storage.append('log', bytes('first'))));
    say(await outcome(storage.append('log', bytes('second'))));
    say(await outcome(storage.replace('settings', bytes('x'))));
    say(await outcome(storage.read('created').then((read) => Buffer.from(read ?? []).toString())));
  },

  /** Writes into the index beside another process, far beyond its first size. */
  async 'write-index'() {
    const map = await openKeyValue(root);
    const value = new Uint8Array(1_000);
    for (let batch = 0; batch < 20; batch++) {
      map.write(
        Array.from(
          { length: 100 },
          (_, index) => [bytes(`child ${batch} ${index}`), value] as const,
        ),
      );
    }
    say({ own: Buffer.from(map.get(bytes('parent')) ?? []).toString() });
    await map.close();
  },

  /** Opens the index, writes and closes it, again and again. */
  async 'reopen-index'() {
    for (let round = 0; round < 300; round++) {
      const map = await openKeyValue(root);
      const value = new Uint8Array(((round * 37) % 3_000) + 300);
      for (let key = 0; key < 5; key++) {
        map.write([[bytes(`${process.pid} ${round % 50} ${key}`), value]]);
      }
      await map.close();
    }
    say({ pid: process.pid });
  },

  /** Fills a disk of 13 MiB, then tries large writes to the index again and again. */
  async 'overfill-index'() {
    const map = await openKeyValue(root);
    const write = (count: number, size: number): Promise<unknown> => {
      const keys = Array.from({ length: count }, () => bytes(randomUUID()));
      const changes = keys.map((key) => [key, new Uint8Array(size)] as const);
      return outcome(Promise.resolve().then(() => map.write(changes)));
    };
    await write(1, 12_000_000);
    await outcome(writeFile(`${root}/filler`, Buffer.alloc(4_000_000)));
    const outcomes = new Set<string>();
    for (let round = 0; round < 20; round++)
      outcomes.add(JSON.stringify(await write(3, 4_000_000)));
    await map.close();
    say([...outcomes].map((text) => JSON.parse(text) as unknown));
  },

  /** Looks into the index, and is killed while it keeps that snapshot. */
  async 'look-into-index'() {
    const map = await openKeyValue(root);
    say(map.get(bytes('a')) !== undefined);
    for (;;);
  },

  async 'make-key'() {
    const { publicKey } = await loadOrCreateDeviceKey(root);
    say(Buffer.from(publicKey).toString('hex'));
  },
};

await roles[what]?.();
