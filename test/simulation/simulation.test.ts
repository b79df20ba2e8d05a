/**
 * Short form of `npm run soak`: whole histories on simulated devices, from fixed seeds. The test's
 * name contains the seed.
 */
import assert from 'node:assert/strict';
import { runHistory } from './converge.js';
import { runCrashes } from './crash.js';
import { runFullDisks } from './fullDisk.js';
import { runRevoking, type RevokingCounts } from './revoking.js';
import { runShrinking } from './shrink.js';
import { runStorage } from './storage.js';
import { runStrong, type StrongCounts } from './strong.js';
import { runVerdicts } from './verdicts.js';
import { setThresholds } from '../support/assignable.mjs';
import { firstSeeds, SEED } from '../support/seed.js';

describe('simulation', function () {
  for (const seed of firstSeeds([SEED, 1, 2, 3])) {
    it(`three devices that edit apart end with equal trees and views (seed ${seed})`, () =>
      runShrinking((at, steps, story) => runHistory(at, { steps }, story), seed, 30));
  }

  it('a conflict in two blocks of front matter doubles no paragraph below them (seed 982)', () =>
    runHistory(982, { steps: 21 }, []));

  for (const seed of [6, 34, SEED]) {
    it(`two devices that move folders apart double nothing (seed ${seed})`, () =>
      runShrinking(
        (at, steps, story) => runHistory(at, { steps, devices: 2, moving: true }, story),
        seed,
        60,
      ));
  }

  for (const seed of firstSeeds([SEED, 1, 2])) {
    it(`commits voided and revived leave what a fold from scratch gives (seed ${seed})`, () =>
      runShrinking((at, steps, story) => runVerdicts(at, { steps }, story), seed, 20));
  }

  const revoking: RevokingCounts[] = [];
  for (const seed of [1, 2, 3, SEED]) {
    it(`rights that end anywhere void the same everywhere (seed ${seed})`, () =>
      runShrinking(
        async (at, steps, story) => void revoking.push(await runRevoking(at, steps, story)),
        seed,
        60,
      ));
  }

  it('and rights did end, and voided work', () => {
    for (const what of ['revoked', 'refused', 'killed'] as const) {
      assert.ok(
        revoking.some((each) => each[what] > 0),
        `${what}: never`,
      );
    }
  });

  for (const seed of firstSeeds([SEED, 1, 2, 3, 4])) {
    it(`processes that die at any step lose and double nothing (seed ${seed})`, () =>
      runShrinking(runCrashes, seed, 40));
  }

  for (const seed of firstSeeds([SEED, 1, 59])) {
    it(`processes that go on after a full disk lose and double nothing (seed ${seed})`, async () => {
      assert.ok((await runFullDisks(seed, 40, [])).failures > 0, 'no write has failed');
    });
  }

  it('a rename to another ending, whose merged file a full disk refuses, takes no edit back', () =>
    runFullDisks(165, 40, []));

  for (const [what, run] of Object.entries({ kills: runCrashes, 'full disks': runFullDisks })) {
    it(`${what} meet renames of folders and of files, and refused ones`, async () => {
      const runs = [await run(5, 60, []), await run(10, 60, [])];
      for (const kind of ['folders', 'files', 'refused', 'interrupted'] as const) {
        assert.ok(
          runs.some(({ renames }) => renames[kind] > 0),
          `${kind}: never`,
        );
      }
    });
  }

  it('a large commit of a new file at a moved folder’s old path, which a full disk has left, moves it', async () => {
    setThresholds(new Map([['core/limits.ts OP_GROUP_BYTES_TARGET', 1_073]]));
    await runFullDisks(772, 39, []).finally(() => setThresholds(new Map()));
  });

  for (const seed of firstSeeds([SEED, 1])) {
    it(`ten devices that sync at once through a bad storage agree (seed ${seed})`, async () => {
      await runStorage(seed, { devices: 10, rounds: 5 });
    });
  }

  const counts: StrongCounts[] = [];
  for (const seed of [1, 104, 110, SEED]) {
    it(`a strong log that arrives anyhow leaves one state (seed ${seed})`, () =>
      runShrinking(
        async (at, steps, story) => void counts.push(await runStrong(at, { steps }, story)),
        seed,
        120,
      ));
  }

  it('and what it is about did happen', () => {
    for (const what of ['ignored', 'counted', 'deleted', 'refused'] as const) {
      assert.ok(
        counts.some((each) => each[what] > 0),
        `${what}: never`,
      );
    }
  });
});
