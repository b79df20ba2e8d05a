/** What `wn up`, the board and scheduled runs have come across while nobody watched. */
import { messageAndHint } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { named, say } from '../../core/phrase.js';
import { CONFLICTS_FILE } from '../../tree/scan/ignore.js';
import type { LiveProblem } from '../live/problems.js';
import { countWithNoun } from '../results/counted.js';
import type { BackgroundStatus } from './backgroundStatus.js';
import { finding, repairOf, type CopyFinding, type FindingKind } from './finding.js';

const KIND_OF_PROBLEM: Readonly<Record<LiveProblem['kind'], FindingKind>> = {
  held_back: 'held_back',
  left_out: 'left_out',
  commit: 'background_failed',
  files: 'background_failed',
  remote: 'sync_failed',
  isolated: 'unsynced',
  way: 'no_way',
};

export function problemFinding(problem: Omit<LiveProblem, 'sinceMs'>): CopyFinding {
  const { kind, subject, hint } = problem;
  const message = kind === 'remote' ? say`${named(subject)}: ${problem.message}` : problem.message;
  const again = kind === 'remote' ? wn('sync', [subject]) : wn('sync', { commit: true });
  return finding(KIND_OF_PROBLEM[kind], {
    subject,
    message,
    repair: repairOf(problem, say`to try it by hand: ${again}`),
    line: messageAndHint({ message, hint }),
  });
}

/** Leaves out `problems`, which the caller merges with what it has found itself. */
export function backgroundFindings(
  { up, devices, typedOver }: BackgroundStatus,
  hasRemotes: boolean,
): readonly CopyFinding[] {
  const found: CopyFinding[] = [];
  if (typedOver > 0) {
    const message = `${countWithNoun(typedOver, 'conflict')} ended because somebody typed on`;
    const repair = `${CONFLICTS_FILE} has the text that lost`;
    found.push(finding('typed_over', { message, repair }));
  }
  const isAlone = devices.every(({ connected, behind }) => !connected && behind !== 0);
  if (!hasRemotes && isAlone && devices.some(({ behind }) => behind !== null)) {
    const message = 'no other device is known to have the newest commits';
    const repair = say`turn another device on; ${wn('status')} says why it isn’t reached`;
    found.push(finding('unsynced', { message, repair, line: null }));
  }
  if (up === 'stopped') {
    const message = 'this workspace should sync in the background, but doesn’t';
    const line = say`${message}; to start that again: ${wn('up')}`;
    found.push(finding('up_stopped', { message, repair: wn('up'), line }));
  }
  return found;
}
