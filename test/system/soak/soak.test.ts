/**
 * A few runs of the soaks `kill`, `claims`, `damage` and `strongprocs`. The seeds in the test names
 * repeat the actions, but not the exact moments at which processes die.
 */
import { whyNoNamespaces } from '../support/namespaces.js';
import { skip } from '../../support/skip.js';
import { runClaims } from './claims.js';
import { runDamageShare } from './damage.js';
import { runKills } from './kill.js';
import { runStrongProcs } from './strongprocs.js';
import { firstSeeds, rounds, SEED } from '../../support/seed.js';

/** With the usual seed, the first four kill a commit, a pull and a sync. */
const KILLS = rounds(10);
/** An even seed has three anchors as group, an odd one a single repository. */
const CLAIMS = rounds(2);
/** Share of all bytes and lengths to try. */
const SHARE = 0.005;

describe('soak', function () {
  it(`processes killed at a random moment lose and break nothing (seeds from ${SEED})`, async () => {
    const run = runKills();
    try {
      for (let seed = SEED; seed < SEED + KILLS; seed++) await run(seed);
    } finally {
      run.end();
    }
  });

  it(`of twenty who race for a task one has it, also with some killed (seed ${SEED})`, async function () {
    this.timeout(240_000);
    const run = runClaims();
    try {
      for (let seed = SEED; seed < SEED + CLAIMS; seed++) await run(seed);
    } finally {
      await run.end();
    }
  });

  for (const seed of firstSeeds([SEED, 1])) {
    it(`damaged logs are named, shown to nobody and mended (seed ${seed})`, async () => {
      await runDamageShare(seed, SHARE);
    });
  }

  it(`what is decided while anchors die fits one order (seed ${SEED})`, async function () {
    this.timeout(240_000);
    const why = whyNoNamespaces();
    if (why !== null) skip(this, why);
    const run = runStrongProcs({ clients: 3, seconds: 8 });
    try {
      await run(SEED);
    } finally {
      await run.end();
    }
  });
});
