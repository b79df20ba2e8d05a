/** Malformed commits that a member's device pushes to a real anchor. */
import { fromHex } from '../../../src/core/bytes.js';
import { hash } from '../../../src/core/model/crypto.js';
import { HLC_MAX, hlcFromMs } from '../../../src/core/model/hlc.js';
import { nodeId, rootNode } from '../../../src/core/model/ids.js';
import { COMMIT_OPS_MAX, DEPS_MAX, PENDING_COMMITS_MAX } from '../../../src/core/limits.js';
import type { Op } from '../../../src/core/model/op.js';
import type { CommitRun } from '../../../src/sync/session/store.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import type { Member } from '../../support/hostileMember.js';
import { MEMORY_MAX, Stage } from './stage.js';
import { assertMemoryBelow } from '../../support/measured.js';

const FLOOD_COMMITS = 2_000;
const LOGS = 100;

const deps = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => at.toString(16).padStart(64, '0'));
const inAnHour = (): bigint => hlcFromMs(Date.now() + 3_600_000);

function twoFiles({ next }: Member): readonly Op[] {
  const parent = rootNode(next.ws);
  const file = { op: 'create', parent, type: 'file' } as const;
  return [
    { ...file, name: 'x' },
    { ...file, name: 'y' },
  ];
}

/** Folders nested as deeply as one commit allows. */
function deepFolders({ next }: Member): readonly Op[] {
  const ops: Op[] = [];
  for (let parent = rootNode(next.ws); ops.length < COMMIT_OPS_MAX / 2;) {
    const index = ops.length;
    ops.push({ op: 'create', parent, name: 'd', type: 'folder' });
    parent = nodeId(next.dev, new Uint8Array(16), index, parent);
  }
  return ops;
}

const COMMITS: readonly (readonly [
  what: string,
  make: (by: Member) => readonly CommitRun[],
  why: RegExp,
])[] = [
  [
    'a signature that is none',
    (by) => [by.log().run([{ sign: () => new Uint8Array(64).fill(7) }])],
    /signature doesn’t match its content/,
  ],
  [
    'a signature that was made for a capability',
    (by) => [by.log().run([{ sign: (id) => by.signer.sign(hash('wn/cap/1', fromHex(id))) }])],
    /signature doesn’t match its content/,
  ],
  [
    'a capability in the place of the commit before',
    (by) => {
      const log = by.log();
      log.at = { ...log.at, seq: 1 };
      return [log.run([{ header: { prev: by.next.cap } }])];
    },
    /begins in the middle/,
  ],
  [
    'more deps than there may be',
    (by) => [by.log().run([{ header: { deps: deps(DEPS_MAX + 1) } }])],
    /over its bounds/,
  ],
  [
    'operations beyond the end of time',
    (by) => [by.log().run([{ header: { hlc: HLC_MAX }, ops: twoFiles(by) }])],
    /the end of time/,
  ],
  [
    'a commit stamped before the one before it',
    (by) => [by.log().run([{}, { header: { hlc: 1n } }])],
    /earlier time than its past/,
  ],
  [
    'two histories of one log',
    (by) => {
      const log = by.log();
      const { at } = log;
      const first = log.run([{}]);
      log.at = at;
      return [first, log.run([{ ops: twoFiles(by) }])];
    },
    /two histories/,
  ],
  [
    'a commit from the future, which waits',
    (by) => [by.log().run([{ header: { hlc: inAnHour() } }])],
    /ahead of the clock/,
  ],
  [
    'a commit on a past that is not there, which waits',
    (by) => [by.log().run([{ header: { deps: deps(DEPS_MAX) } }])],
    /lacks its past/,
  ],
  [
    'more commits that wait than may',
    (by) => {
      const rest = new Array(PENDING_COMMITS_MAX - 1).fill({ sign: null });
      return [by.log().run([{ header: { hlc: inAnHour() } }, ...rest, {}])];
    },
    /too many commits of this device wait/,
  ],
];

describe('an anchor that is sent forged commits', function () {
  this.timeout(PRODUCT_TEST_MS);
  let stage: Stage;
  before(async () => {
    stage = await Stage.set();
  });
  after(() => stage.strike());

  for (const [what, make, why] of COMMITS) {
    it(`refuses ${what}, and says so in its log`, async () => {
      const { mallory, target } = stage;
      await stage.told(() => mallory.push(target, make(mallory)), why);
    });
  }

  it('takes what a member may write, however much, deep or scattered', async () => {
    const { mallory, target } = stage;
    const flood = mallory.log().run(new Array(FLOOD_COMMITS).fill({}));
    const deep = mallory.log().run([{ ops: deepFolders(mallory) }]);
    const scattered = Array.from({ length: LOGS }, () => mallory.log().run([{}]));
    for (const runs of [[flood], [deep], scattered]) {
      const count = runs.reduce((sum, { payloads }) => sum + payloads.length, 0);
      await stage.told(() => mallory.push(target, runs), new RegExp(`"received":${count},`));
    }
  });

  it('has served the other member, in bounded memory', async () => {
    const { peak, text } = await stage.finish();
    console.log(`      ${text}`);
    assertMemoryBelow(peak, MEMORY_MAX, text);
  });
});
