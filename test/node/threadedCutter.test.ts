/** The thread gives the same chunks as the caller's thread, and no fault of it stops the work. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { cutWindow } from '../../src/core/model/cutWindow.js';
import { builtFile } from '../../src/node/builtFile.js';
import { ThreadedCutter } from '../../src/node/threadedCutter.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { noise } from '../support/noise.js';

const MIB = 1024 * 1024;

function windowOf(seed: number) {
  const bytes = new Uint8Array(new SharedArrayBuffer(MIB + 3), 3);
  bytes.set(noise(MIB, seed));
  return { bytes, isLast: seed % 2 === 0, secret: Uint8Array.from(noise(16, seed)) };
}

const comparable = (chunks) =>
  chunks.map(({ length, hash, checksum }) => [length, hash, [...checksum]]);

describe('node/threadedCutter', () => {
  let folder: string;
  let cutter: ThreadedCutter;
  let threads: Promise<unknown>[];
  const noteThread = (thread) => threads.push(new Promise((end) => thread.on('exit', end)));
  beforeEach(() => {
    [folder, threads] = [tempFolder(), []];
    process.on('worker', noteThread);
  });
  afterEach(() => {
    process.off('worker', noteThread);
    cutter.stop();
    removeFolder(folder);
  });

  async function expectRight(seed: number): Promise<void> {
    const window = windowOf(seed);
    assert.deepEqual(comparable(await cutter.cut(window)), comparable(cutWindow(window)));
  }

  /** Node.js announces a new thread in the next tick. */
  async function cutMebibytes(count: number): Promise<void> {
    for (let seed = 0; seed < count; seed++) await expectRight(seed);
    await setTimeout(0);
  }

  async function cutUntilThreadIsReady(): Promise<void> {
    await cutMebibytes(12);
    // Work keeps the thread from ending as idle, however long its start takes.
    while (!cutter.usesThread) await cutMebibytes(1);
  }

  function programWith(source: string): string {
    writeFileSync(join(folder, 'thread.cjs'), source);
    return join(folder, 'thread.cjs');
  }

  it('starts a thread at 12 MiB, and not before', async () => {
    cutter = new ThreadedCutter(builtFile('cutthread.cjs'), 2);
    await cutMebibytes(11);
    assert.equal(threads.length, 0);
    await cutMebibytes(1);
    assert.equal(threads.length, 1);
  });

  it('starts none on a single core', async () => {
    cutter = new ThreadedCutter(builtFile('cutthread.cjs'), 1);
    await cutMebibytes(13);
    assert.equal(threads.length, 0);
  });

  it('gives each of several callers its own chunks from the thread', async () => {
    cutter = new ThreadedCutter(builtFile('cutthread.cjs'), 2);
    await cutUntilThreadIsReady();
    await Promise.all([1, 2, 3, 4].map(expectRight));
  });

  it('ends an idle thread, and starts another for later work', async () => {
    cutter = new ThreadedCutter(builtFile('cutthread.cjs'), 2);
    await cutUntilThreadIsReady();
    while (cutter.usesThread) await setTimeout(50);
    await Promise.all(threads);
    assert.equal(cutter.usesThread, false);
    await cutUntilThreadIsReady();
    await expectRight(1);
  });

  it('ends the thread with a content once it has cut 256 MiB', async () => {
    cutter = new ThreadedCutter(builtFile('cutthread.cjs'), 2);
    await cutUntilThreadIsReady();
    const window = windowOf(1);
    await Promise.all(Array.from({ length: 256 }, () => cutter.cut(window)));
    assert.equal(cutter.usesThread, true);
    await expectRight(2);
    assert.equal(cutter.usesThread, false);
  });

  it('does the work itself if the thread doesn’t start', async () => {
    cutter = new ThreadedCutter(join(folder, 'missing.cjs'), 2);
    await cutMebibytes(12);
    await threads[0];
    await cutMebibytes(2);
    assert.equal(cutter.usesThread, false);
  });

  it('does the work itself that a dying thread leaves', async () => {
    const program = programWith(`const { parentPort } = require('node:worker_threads');
      parentPort.on('message', () => { throw new Error('out of memory'); });
      parentPort.postMessage([]);`);
    cutter = new ThreadedCutter(program, 2);
    await cutUntilThreadIsReady();
    await Promise.all([1, 2].map(expectRight));
    assert.equal(cutter.usesThread, false);
  });
});
