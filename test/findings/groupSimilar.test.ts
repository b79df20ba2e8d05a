/** Reports about hundreds of members fit on a screen, and say how to see the rest. */
import assert from 'node:assert/strict';
import type { DeviceStatus } from '../../src/app/findings/backgroundStatus.js';
import { PLAIN_STYLE, TextOutput } from '../../src/cli/output.js';
import { renderBackground } from '../../src/cli/render/background.js';
import { renderFindingTable } from '../../src/cli/render/findings.js';

function linesOf(render: (out: TextOutput) => void, isTerminal = false): string[] {
  const out = new TextOutput({ ...PLAIN_STYLE, isTerminal });
  render(out);
  return Buffer.from(out.content()).toString().trimEnd().split('\n');
}

const many = <T>(count: number, make: (name: string, at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(`m${at}`, at));

describe('the table of wn doctor', () => {
  const ending = (count: number) =>
    many(count, (subject, at) => ({
      ...{ check: 'rights', level: 'warning' as const, subject },
      message: `the right of ${subject} ends 2027-01-0${1 + (at % 9)} 10:${10 + (at % 50)}Z`,
      repair: `invite ${subject}`,
    }));

  it('groups findings that differ only in names and times', () => {
    assert.deepEqual(
      linesOf((out) => renderFindingTable(ending(500), out, false)),
      [
        'warning  rights    the right of m0 ends 2027-01-01 10:10Z',
        '         repair:   invite m0',
        '         … and 499 more of this kind: m1, m2, m3 and 496 more',
        'to list each finding by itself: wn doctor --all',
      ],
    );
  });

  it('lists a few findings, and with --all any number', () => {
    assert.equal(linesOf((out) => renderFindingTable(ending(5), out, false)).length, 10);
    assert.equal(linesOf((out) => renderFindingTable(ending(500), out, true)).length, 1_000);
  });

  it('keeps a single problem beside many devices that answer', () => {
    const answers = many(100, (subject) => ({
      ...{ check: 'remotes', level: 'ok' as const, subject },
      message: `${subject} answers`,
    }));
    const silent = { check: 'remotes', level: 'problem' as const, message: 'nas: no answer' };
    const lines = linesOf((out) => renderFindingTable([...answers, silent], out, false));
    assert.deepEqual([lines.length, lines[2]], [4, 'problem  remotes   nas: no answer']);
  });
});

describe('the devices in wn status', () => {
  const devices = many(500, (name, at): DeviceStatus => ({
    ...{ device: `did:key:${name}`, name, way: null, rttMs: null, error: null },
    ...{ connected: at < 20, behind: at === 19 ? 3 : 0, ahead: 0 },
    ...{ lastSeenAt: null, lastCommitAt: null },
    ...(at >= 480 && { nearby: true }),
  }));
  const status = { up: 'running', devices, problems: [], typedOver: 0 } as const;

  it('are counted in a terminal, except for connected ones that lag', () => {
    const lines = linesOf((out) => renderBackground(status, 0, out, false), true);
    assert.match(lines[0]!, /^m19 .*3 commits behind$/);
    assert.deepEqual(lines.slice(6), [
      '14 more devices connected: m5, m6, m7 and 11 more',
      '460 more devices not connected: m20, m21, m22 and 457 more',
      '20 more devices in the local network: m480, m481, m482 and 17 more',
      'to see one: wn status --device NAME; to list all: wn status --all',
    ]);
  });

  it('each have a line with --all, and in a pipe', () => {
    assert.equal(linesOf((out) => renderBackground(status, 0, out, true), true).length, 500);
    assert.equal(linesOf((out) => renderBackground(status, 0, out, false)).length, 500);
  });
});
