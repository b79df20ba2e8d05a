/**
 * Benchmarks within one process: a durable operation, text editing, and the effect of a long
 * history.
 */
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { signerFromSeed, type Signer } from '../src/core/model/crypto.js';
import type { TextRun } from '../src/core/model/op.js';
import type { DiamondTypes } from '../src/crdt/text/diamond.js';
import { nodeClock } from '../src/node/clock.js';
import { nodeDeflate } from '../src/node/deflate.js';
import { loadOrCreateDeviceKey } from '../src/node/home.js';
import { openKeyValue, wipeKeyValue } from '../src/node/index/keyValue.js';
import { bootId, placeMark } from '../src/node/disk/copyIdentity.js';
import { nodeRng } from '../src/node/rng.js';
import { createPrivateFolder } from '../src/node/disk/trustedRoot.js';
import { openDiskStorage } from '../src/node/disk/storage.js';
import { createWorkspace } from '../src/repo/create.js';
import type { Replica } from '../src/repo/replica.js';
import { EMPTY_STRONG_LOG_UPDATE } from '../src/repo/strong/strongLog.js';
import { cutOnThread } from '../src/node/threadedCutter.js';
import { registerWriteOp } from '../src/tree/fields/fieldOps.js';
import { textOps } from '../src/tree/text/textOps.js';
import { median, row, type Row, type Sample } from './measure.js';

const birth = { name: 'bench', deviceName: 'bench', recovery: null };

async function replicaIn(folder: string, signer: Signer): Promise<Replica> {
  mkdirSync(folder, { recursive: true });
  const data = join(folder, '.wn');
  await createPrivateFolder(data);
  const index = join(data, 'index');
  const ports = {
    storage: openDiskStorage(data),
    clock: nodeClock,
    rng: nodeRng,
    deflate: nodeDeflate,
    diamondTypes: () => createRequire(import.meta.url)('diamond-types-node') as DiamondTypes,
    openIndex: async (wipe: boolean) => {
      if (wipe) await wipeKeyValue(index);
      return openKeyValue(index);
    },
    bootId: bootId(),
    placeMark: placeMark(data),
    cutWindow: cutOnThread,
    strong: () => Promise.resolve(EMPTY_STRONG_LOG_UPDATE),
  };
  return createWorkspace(ports, signer, birth);
}

const OPERATIONS = 5_000;
const MEASURED = 500;

/** Sets one field, signed and on disk. The peer is a plain sync of the same number of bytes. */
export async function durableRow(folder: string): Promise<Row[]> {
  const signer = signerFromSeed(nodeRng.bytes(32));
  const replica = await replicaIn(folder, signer);
  const node = await replica.transact(async () => {
    const draft = await replica.author.draft(null);
    const made = draft.create(replica.root, 'a.md', 'file');
    replica.author.commit(draft);
    await replica.flush(signer);
    return made;
  });
  const raw = openSync(join(folder, 'raw'), 'a');
  const ours: number[] = [];
  const disk: number[] = [];
  for (let at = 0; at < OPERATIONS; at++) {
    let started = performance.now();
    await replica.transact(async () => {
      const draft = await replica.author.draft(null);
      draft.add(registerWriteOp(replica, node, ['n'], at, at === 0 ? undefined : at - 1));
      replica.author.commit(draft);
      await replica.flush(signer);
    });
    ours.push(performance.now() - started);
    started = performance.now();
    writeSync(raw, Buffer.alloc(200));
    fdatasyncSync(raw);
    disk.push(performance.now() - started);
  }
  closeSync(raw);
  await replica.close();
  const rowFrom = (first: number, measure: string): Row => {
    const [a = 0, b = 0] = [ours, disk].map((all) => median(all.slice(first, first + MEASURED)));
    return row(measure, `${a.toFixed(2)} ms`, `fdatasync ${b.toFixed(2)} ms`, a / b);
  };
  return [
    rowFrom(0, `durable operation, the first ${MEASURED} of a process`),
    rowFrom(OPERATIONS - MEASURED, `the same, the last ${MEASURED} of ${OPERATIONS}`),
  ];
}

interface Trace {
  readonly txns: readonly {
    readonly patches: readonly (readonly [pos: number, del: number, ins: string])[];
  }[];
  readonly endContent: string;
}

/**
 * Types a paper key by key, in signed commits of 100 edits on disk. The peers only work in memory.
 */
export async function textRows(folder: string, root: string): Promise<Row[]> {
  const file = join(root, '../shared/data/editing-traces/automerge-paper.json.gz');
  if (!existsSync(file)) {
    console.log('text: left out, the trace automerge-paper is not there');
    return [];
  }
  const trace = JSON.parse(gunzipSync(readFileSync(file)).toString('utf8')) as Trace;
  const patches = trace.txns.flatMap((txn) => txn.patches);
  const ours: number[] = [];
  for (let round = 0; round < 5; round++)
    ours.push(await typed(join(folder, String(round)), patches, trace.endContent));
  const mine = median(ours);
  const rows: Row[] = [];
  for (const peer of ['loro', 'yjs', 'automerge'] as const) {
    const ms = peerMs(root, peer, file);
    if (ms === null) console.log(`text: ${peer} is not installed (npm ci in bench/)`);
    else
      rows.push(
        row(
          'automerge-paper, signed and durable',
          `${mine.toFixed(0)} ms`,
          `${peer} in memory ${ms.toFixed(0)} ms`,
          mine / ms,
        ),
      );
  }
  if (rows.length === 0)
    rows.push({
      measure: 'automerge-paper, signed and durable',
      ours: `${mine.toFixed(0)} ms`,
      peer: '',
      ratio: '',
    });
  return rows;
}

async function typed(
  folder: string,
  patches: readonly (readonly [number, number, string])[],
  end: string,
): Promise<number> {
  const signer = signerFromSeed(nodeRng.bytes(32));
  const replica = await replicaIn(folder, signer);
  const started = performance.now();
  await replica.transact(async () => {
    const first = await replica.author.draft(null);
    const node = first.create(replica.root, 'paper.txt', 'file');
    replica.author.commit(first);
    for (let at = 0; at < patches.length; at += 100) {
      const runs: TextRun[] = [];
      for (const [pos, del, ins] of patches.slice(at, at + 100)) {
        if (del > 0) runs.push([pos, del]);
        if (ins !== '') runs.push([pos, ins]);
      }
      const draft = await replica.author.draft(null);
      const heads = replica.view.record(node).document?.heads ?? [];
      for (const op of textOps(replica, node, heads, runs)) draft.add(op);
      replica.author.commit(draft);
    }
    await replica.flush(signer);
    if (replica.view.text(node) !== end) throw new Error('the text is not the trace’s end');
  });
  const ms = performance.now() - started;
  await replica.close();
  return ms;
}

function peerMs(root: string, peer: string, file: string): number | null {
  const { status, stdout } = spawnSync(
    process.execPath,
    [join(root, 'bench/peers.mjs'), peer, file],
    { encoding: 'utf8' },
  );
  return status === 0 ? Number(stdout.trim()) : null;
}

/** Runs the same command with a history of 10,000, 100,000 and 1,000,000 ops. */
export async function flatRows(
  folder: string,
  wn: (folder: string, args: readonly string[]) => Sample,
  env: Readonly<Record<string, string>>,
): Promise<Row[]> {
  const key = await loadOrCreateDeviceKey(env['WN_HOME'] ?? '');
  const signer = signerFromSeed(key.seed);
  const figures: { ops: number; status: number; commit: number; rss: number }[] = [];
  for (const ops of [10_000, 100_000, 1_000_000]) {
    const at = join(folder, String(ops));
    const replica = await replicaIn(at, signer);
    await grow(replica, signer, ops);
    await replica.close();
    wn(at, ['status']);
    const status: Sample[] = [];
    const commit: Sample[] = [];
    for (let round = 0; round < 5; round++) {
      status.push(wn(at, ['status']));
      writeFileSync(join(at, 'note.txt'), `round ${round}\n`);
      commit.push(wn(at, ['commit', '-m', 'note']));
    }
    figures.push({
      ops,
      status: median(status.map((sample) => sample.cpuMs)),
      commit: median(commit.map((sample) => sample.cpuMs)),
      rss: Math.max(
        ...status.map((sample) => sample.rssMiB),
        ...commit.map((sample) => sample.rssMiB),
      ),
    });
  }
  const [first, middle, last] = figures;
  if (first === undefined || middle === undefined || last === undefined) return [];
  return [
    row(
      '`status`, CPU: 1,000,000 ops against 10,000',
      `${last.status.toFixed(0)} ms`,
      `${first.status.toFixed(0)} ms`,
      last.status / first.status,
    ),
    row(
      '`commit`, CPU: 1,000,000 ops against 10,000',
      `${last.commit.toFixed(0)} ms`,
      `${first.commit.toFixed(0)} ms`,
      last.commit / first.commit,
    ),
    {
      measure: 'memory of a command on 100,000 ops',
      ours: `${middle.rss.toFixed(0)} MiB`,
      peer: '',
      ratio: '',
    },
  ];
}

async function grow(replica: Replica, signer: Signer, ops: number): Promise<void> {
  await replica.transact(async () => {
    const draft = await replica.author.draft(null);
    const nodes = Array.from({ length: 100 }, (_, at) =>
      draft.create(replica.root, `n${at}.md`, 'file'),
    );
    replica.author.commit(draft);
    for (let done = 0, n = 0; done < ops; n++) {
      const change = await replica.author.draft(null);
      for (const node of nodes)
        change.add(registerWriteOp(replica, node, ['n'], n, n === 0 ? undefined : n - 1));
      replica.author.commit(change);
      done += nodes.length;
      if (n % 200 === 0) await replica.flush(signer);
    }
    await replica.flush(signer);
  });
}
