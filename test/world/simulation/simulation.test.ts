import assert from 'node:assert/strict';
import { ALL_ROUNDS, rounds, SEED } from '../../support/seed.js';
import { QUICK } from './plantedFaults.js';
import { damagedShapeOf, operatedShapeOf, runApplication, upgradedShapeOf } from './run.js';

describe('the simulated application', function () {
  this.timeout(300_000);

  const shapes = [
    { people: 3, anchors: 0, hasWorkers: true },
    { people: 4, anchors: 3, hasWorkers: false },
    ...(ALL_ROUNDS ? [{ people: 6, anchors: 1, hasWorkers: false }] : []),
  ];
  for (const [index, shape] of shapes.entries()) {
    it(`keeps its guarantees with ${shape.people} people and ${shape.anchors} anchors`, async () => {
      await runApplication(SEED + index, { steps: rounds(120, 15), shape });
    });
  }

  it('keeps its guarantees in the run that shows the common planted faults', async () => {
    await runApplication(0, { steps: 40, shape: QUICK });
  });

  it('keeps its guarantees if a bucket decides', async () => {
    const shape = { people: 3, anchors: 0, hasWorkers: false, bucketDecides: true };
    await runApplication(SEED, { steps: rounds(60), shape });
  });

  it('keeps a follower current if a bucket decides', async () => {
    const shape = { people: 2, anchors: 0, hasWorkers: true, bucketDecides: true };
    await runApplication(SEED, { steps: 3, shape });
  });

  it('keeps its guarantees while an operator moves the decisions', async () => {
    const shape = { ...operatedShapeOf(0), changes: ['renameStorage', 'moveToAnchor'] as const };
    await runApplication(SEED, { steps: 10, shape });
  });

  it('keeps its guarantees if two devices and each of three anchors lose stored data', async () => {
    await runApplication(SEED, { steps: 12, shape: damagedShapeOf(0) });
  });

  it('keeps its guarantees across an upgrade to format 4', async () => {
    const story = await runApplication(SEED, { shape: upgradedShapeOf(5) });
    assert.match(story, /wn upgrade-format.*\(exit 0/);
  });

  it('repeats a run exactly', async () => {
    const run = (): Promise<string> => runApplication(2, { steps: rounds(20) });
    assert.equal(await run(), await run());
  });
});
