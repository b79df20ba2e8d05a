/** A disputed place of a lost race, in the form of a conflict. */
import { stamp, hlcFromMs } from '../../core/model/hlc.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { LOST_A_RACE } from '../../tree/commit/lostRace.js';
import { showId } from '../../core/model/ids.js';
import { isNote } from '../../crdt/merge/cautious/fileKinds.js';
import type { Replica } from '../../repo/replica.js';
import { toJson, type FieldOrUnset } from '../../tree/fields/field.js';
import { winnerOf, type RaceDispute } from '../../tree/conflicts/disputes.js';
import type { TextRace } from '../../tree/race/mergeRace.js';
import { authorship } from './authorship.js';
import { restOfLine, type ConflictResult } from './conflict.js';

const REASON = 'your uncommitted change has lost a race';
const OTHERS_WAIT = `${LOST_A_RACE}; its other lines return to the file with either choice`;

export function disputeResult(replica: Replica, dispute: RaceDispute): ConflictResult {
  const { node, path, kind } = dispute;
  const { at, author } = winnerOf(replica, dispute);
  const [mine, theirs] = sidesOf(dispute);
  const now = stamp(hlcFromMs(replica.ports.clock.wallMs()), '');
  const { commits } = dispute;
  const ownAt = commits ? replica.history.stampOf({ log: commits.log, seq: commits.last }) : now;
  const copy = author === replica.device && { copy: 'this' as const };
  const own = { value: mine, ...authorship(replica, ownAt, replica.device), commit: null, ...copy };
  const winner = { value: theirs, ...authorship(replica, at || now, author), commit: null };
  const [{ value: kept, ...keptBy }, lost] = commits ? [winner, own] : [own, winner];
  return {
    id: showId(node),
    path,
    field: dispute.kind === 'field' ? dispute.name : kind === 'body' ? 'body' : null,
    kind,
    kept,
    mine,
    theirs,
    lost: [lost],
    ...(commits
      ? { reason: dispute.isUndisputed ? LOST_A_RACE : OTHERS_WAIT }
      : { reason: REASON, isUncommitted: true }),
    ...(dispute.isUndisputed && {
      hint: say`your change merges with the winner’s; to commit it: ${wn('commit', { strong: true }, [workspacePath(path)])}`,
    }),
    ...(dispute.kind === 'text' && {
      place: {
        ...locationOf(dispute),
        keptBy,
      },
    }),
  };
}

function locationOf({
  path,
  line,
  around,
  file,
  place: { range },
}: Extract<RaceDispute, { kind: 'text' }>) {
  const { text } = file.note.race as TextRace;
  const { lead, tail } = restOfLine(isNote(path) ? '' : text, range);
  return { line, ...around, ...(lead && { lead }), ...(tail && { tail }) };
}

function sidesOf(dispute: RaceDispute): readonly [mine: unknown, theirs: unknown] {
  const valueOf = (field: FieldOrUnset): unknown =>
    field === 'unset' ? null : toJson(field.value);
  const contentOf = (file: { readonly size: number; readonly hash: string } | null): unknown =>
    file && { size: file.size, hash: file.hash };
  switch (dispute.kind) {
    case 'text':
      return [
        (dispute.file.note.race as TextRace).text.slice(...dispute.place.range),
        dispute.place.theirs,
      ];
    case 'field':
      return [valueOf(dispute.mine), valueOf(dispute.theirs)];
    case 'body':
      return [contentOf(dispute.mine), contentOf(dispute.theirs)];
    case 'delete':
      return [dispute.path, 'deleted'];
    case 'edit':
      return ['deleted', 'edited'];
  }
}
