import assert from 'node:assert/strict';
import {
  judgeExchange,
  workingRemote,
  type ExchangeNeed,
  type ExchangeTolerance,
  type RemoteGap,
  type RemoteStanding,
} from '../../src/app/remotes/exchangeVerdict.js';
import { WnError } from '../../src/core/errors.js';
import { printText } from '../../src/core/phrase.js';

const ANCHORS = ['a', 'b', 'c'].map((name) => ({
  name,
  url: `wn://${name}`,
  learned: true as const,
}));
const KNOWN = {
  remotes: [...ANCHORS, { name: 'usb', url: '/usb' }],
  knownAnchors: ANCHORS.map(({ url }) => url),
};
const FAILOVER = { withFailover: true };
const NO_ANSWER = new WnError('unreachable', 'no answer');

const done = (name: string): RemoteStanding => ({ ...workingRemote(name), hasAllDecisions: true });
const away = (name: string, sinceLastSyncMs = 1_000): RemoteStanding => ({
  ...workingRemote(name),
  state: { is: 'away', error: NO_ANSWER },
  sinceLastSyncMs,
});

function lacking(name: string, ...kinds: RemoteGap['kind'][]): RemoteStanding {
  const gaps = kinds.map((kind) => ({ kind, message: `${name}: ${kind}` }));
  return { ...workingRemote(name), state: { is: 'incomplete', gaps } };
}

const judge = (states: RemoteStanding[], tolerance: ExchangeTolerance = {}) =>
  judgeExchange(states, KNOWN, 'everything', tolerance);
const fallingShort = (...input: Parameters<typeof judge>) =>
  judge(...input).shortfalls.map(({ name }) => name);

describe('judgeExchange', () => {
  const KINDS = [
    'refusedThere',
    'clock',
    'decision',
    'room',
    'refusedHere',
    'files',
    'key',
  ] as const;
  const COUNTED: [ExchangeNeed, readonly string[]][] = [
    ['everything', KINDS],
    ['commitsAccepted', ['refusedThere', 'clock', 'decision']],
    ['fetched', ['refusedHere', 'files', 'key']],
    ['bestEffort', []],
  ];
  for (const [need, counted] of COUNTED)
    it(`counts the gaps that concern the need ${need}, and each failure`, () => {
      for (const kind of KINDS) {
        const { shortfalls, reached } = judgeExchange([lacking('a', kind)], KNOWN, need, FAILOVER);
        assert.deepEqual(
          [shortfalls.length, reached],
          counted.includes(kind) ? [1, []] : [0, ['a']],
          kind,
        );
      }
      assert.equal(judgeExchange([away('a')], KNOWN, need, FAILOVER).shortfalls.length, 1);
    });

  it('lets an anchor make up for one that is away, unless the user has named them', () => {
    const { shortfalls, reached, failures } = judge([away('a'), done('b')], FAILOVER);
    assert.deepEqual([shortfalls, reached, failures[0]?.coveredBy], [[], ['b'], 'b']);
    assert.deepEqual(fallingShort([away('a'), done('b')]), ['a']);
  });

  it('lets no remote make up for a refusal, or for a remote that the user has added', () => {
    const refused: RemoteStanding = {
      ...away('a'),
      state: { is: 'refused', error: new WnError('denied', 'no') },
    };
    const states = [refused, away('usb'), lacking('c', 'refusedThere'), done('b')];
    assert.deepEqual(fallingShort(states, FAILOVER), ['a', 'usb', 'c']);
  });

  it('can demand answers from most anchors', () => {
    const most = { ...FAILOVER, needsMostAnchors: true };
    assert.deepEqual(fallingShort([away('a'), done('b'), done('c')], most), []);
    assert.deepEqual(fallingShort([away('a'), done('b'), done('usb')], most), ['a']);
  });

  it('excuses a missing decision only if another remote has it, or the caller sends it', () => {
    const lagging = lacking('a', 'decision');
    assert.deepEqual(fallingShort([lagging, done('b')]), []);
    assert.deepEqual(fallingShort([lagging], { sendsDecisionsNext: true }), []);
    assert.deepEqual(fallingShort([lagging, workingRemote('b')]), ['a']);
  });

  it('excuses only the gap that has an excuse', () => {
    assert.deepEqual(fallingShort([lacking('usb', 'decision', 'room'), done('b')], FAILOVER), [
      'usb',
    ]);
  });

  it('only warns of a slow clock if as many anchors have taken the commits', () => {
    const slow = lacking('a', 'clock');
    const { shortfalls, reached, warnings } = judge([slow, done('b')], FAILOVER);
    assert.deepEqual([shortfalls, reached], [[], ['b']]);
    assert.match(printText(warnings[0]!), /^a holds back commits/);
    assert.deepEqual(
      fallingShort([slow, lacking('c', 'clock'), done('b'), done('usb')], FAILOVER),
      ['a', 'c'],
    );
  });

  it('only warns of a full anchor if another has the files, which a mailbox does not show', () => {
    const full = lacking('a', 'room');
    const { shortfalls, warnings } = judge([full, done('b')], FAILOVER);
    assert.deepEqual([shortfalls, warnings], [[], ['a: room']]);
    assert.deepEqual(fallingShort([full, { ...done('b'), state: { is: 'mailed' } }], FAILOVER), [
      'a',
    ]);
  });

  it('tolerates a remote that was reached recently, and with it the other anchors', () => {
    const tolerance = { tolerateMs: 2_000 };
    assert.equal(judge([away('usb')], tolerance).failures[0]?.toleratedMs, 1_000);
    const states = [away('a'), away('b', 9_000), away('usb', 2_000)];
    assert.deepEqual(fallingShort(states, tolerance), ['usb']);
    assert.deepEqual(fallingShort([away('usb', -9_000)], tolerance), ['usb']);
  });

  it('reports a total failure only if all remotes are ways to one service', () => {
    const states = [away('a'), away('b'), away('c')];
    assert.equal(
      judgeExchange(states, { remotes: ANCHORS }, 'everything', {}).totalFailure,
      NO_ANSWER,
    );
    assert.equal(judge([...states, away('usb')]).totalFailure, null);
  });

  it('changes none of its inputs', () => {
    const states = [lacking('a', 'clock', 'room'), lacking('b', 'decision'), done('c')];
    const before = structuredClone([states, KNOWN]);
    assert.deepEqual(judge(states, FAILOVER).shortfalls, []);
    assert.deepEqual([states, KNOWN], before);
  });
});
