/**
 * A strong commit as `--json` shows it, in `log` and in `show`. Its message is stored in its
 * author's own log.
 */
import { showHlc, showTime } from '../../core/model/hlc.js';
import { showDevice, showId, type DeviceId } from '../../core/model/ids.js';
import { fieldTypeByNumber } from '../../crdt/registry.js';
import type { Value } from '../../crdt/value.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath } from '../../tree/paths/names.js';
import { isMemberDecision, type StrongCommit, type WriteEffect } from '../../repo/strong/api.js';
import { decisionSteps, decisionText, type DecisionStep } from './decisionSteps.js';
import { RECOVERY_KEY_NAME } from './memberNames.js';
import { deviceAndMember, type DeviceAndMember } from './authorship.js';
import { messageOf } from './commit.js';
import { fieldName, fieldValueForJson, type OpResult } from './operations.js';

export interface StrongCommitDetails extends DeviceAndMember {
  /** The id of its request. */
  readonly commit: string;
  /** Its index in the strong log, which the whole group shares. */
  readonly seq: number;
  readonly index: number;
  readonly hlc: string;
  readonly time: string;
  readonly msg: string | null;
  readonly level: 'strong';
  readonly valid: true;
  readonly ops: readonly OpResult[];
  /** Present for a decision about the members, which has no operations. */
  readonly decision?: readonly DecisionStep[];
}

export interface StrongCommitSummary extends Omit<StrongCommitDetails, 'ops'> {
  /** The number of its operations. */
  readonly ops: number;
  /** The first few of them, with long values shortened. */
  readonly wrote: readonly OpResult[];
}

/** Limits for `wrote`: the number of operations, and the characters of each value. */
const [WROTE_MAX, VALUE_CHARS_MAX] = [8, 200];

export function strongCommitMessage(replica: Replica, commit: StrongCommit): string | null {
  if (isMemberDecision(commit)) return decisionText(replica, commit);
  const ref = replica.strong.history.messageCommit(commit.index);
  return ref && messageOf(replica, ref);
}

export function strongCommitSummary(replica: Replica, commit: StrongCommit): StrongCommitSummary {
  const { ops: _ops, ...common } = strongCommitDetails(replica, { ...commit, writes: [] });
  const { writes } = commit;
  const wrote = writes.slice(0, WROTE_MAX).map((write) => abbreviate(writeResult(replica, write)));
  return { ...common, ops: writes.length, wrote };
}

export function strongCommitDetails(replica: Replica, commit: StrongCommit): StrongCommitDetails {
  const { request, author, index, hlc, writes } = commit;
  return {
    commit: showId(request),
    ...authorOfRequest(replica, author),
    seq: index,
    index,
    hlc: showHlc(hlc),
    time: showTime(hlc),
    msg: replica.purges.has(commit.request) ? 'purge' : strongCommitMessage(replica, commit),
    level: 'strong',
    valid: true,
    ops: writes.map((write) => writeResult(replica, write)),
    ...(isMemberDecision(commit) && { decision: decisionSteps(replica, commit) }),
  };
}

function authorOfRequest(replica: Replica, author: DeviceId): DeviceAndMember {
  return replica.authority.roster.key(author)?.kind === 'recovery'
    ? { device: showDevice(author), deviceName: RECOVERY_KEY_NAME }
    : deviceAndMember(replica, author);
}

function abbreviate(shown: OpResult): OpResult {
  const { value, ...rest } = shown;
  const isLong = typeof value === 'string' && value.length > VALUE_CHARS_MAX;
  return isLong ? { ...rest, value: `${value.slice(0, VALUE_CHARS_MAX)}…` } : shown;
}

function writeResult({ view }: Replica, write: WriteEffect): OpResult {
  const place = { id: showId(write.node), path: lastKnownPath(view, write.node) };
  switch (write.effect) {
    case 'created': {
      const path = joinPath(lastKnownPath(view, write.parent), write.name);
      return { op: 'create', ...place, path, type: write.type };
    }
    case 'deleted':
      return { op: 'delete', ...place };
    case 'released':
      return { op: 'release', ...place, field: fieldName(write.path) };
    case 'set': {
      const { path, type, value } = write;
      const shown =
        value === undefined ? { unset: true } : { value: fieldValueForJson(value as Value) };
      return {
        op: 'field',
        ...place,
        field: fieldName(path),
        type: fieldTypeByNumber(type)?.name,
        ...shown,
      };
    }
  }
}
