/** Who last changed each line and field of a file, for `wn blame` and the board. */
import { memoize } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { stampLog, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { STRONG_LOG_ID } from '../../repo/fold/api.js';
import { commitOfStamp, commitsOfChange } from '../../repo/history/api.js';
import { keyOfPath, momentAtKey, withVerdictsOf, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { toJson } from '../../tree/fields/field.js';
import { readWithHandles } from '../../tree/fields/handles.js';
import { fieldsWithDatesResolved } from '../../tree/fields/latestDate.js';
import { readFields } from '../../tree/text/readFields.js';
import { blameLines, type BlamedLine } from '../../tree/versions/blame.js';
import type { OldMerges } from '../../tree/versions/oldMerges.js';
import { textIn, Versions, type AnyCommit } from '../../tree/versions/versions.js';
import { commitSummary, type CommitSummary } from '../results/commit.js';
import { strongCommitSummary } from '../results/strongCommit.js';

export type Credit = Pick<
  CommitSummary,
  'commit' | 'device' | 'deviceName' | 'member' | 'hlc' | 'time'
> & {
  /** The first line of the commit's message. */
  readonly subject: string | null;
};

export interface BlameResult {
  readonly path: string;
  /** `line` counts from 1. */
  readonly lines: readonly (Credit & { readonly line: number; readonly text: string })[];
  readonly fields: readonly (Credit & { readonly field: string; readonly value: unknown })[];
}

/** Throws `invalid` unless the file is text. All commits made here must be flushed first. */
export function blame(
  replica: Replica,
  { node, path }: ViewEntry,
  revision: Moment,
  oldMerges: OldMerges | null = null,
): BlameResult {
  const moment = momentAtKey(revision, keyOfPath(path));
  const versions = new Versions(withVerdictsOf(replica, moment), oldMerges);
  const state = versions.stateAt(moment);
  const text = textIn(state, node);
  if (text === null) {
    throw new WnError('invalid', `${path} isn’t a text file, so it has no lines`, {
      hint: say`to see who changed it: ${wn('log', [workspacePath(path)])}`,
    });
  }
  const creditOf = memoize(Infinity, (commit: AnyCommit) => readCredit(replica, commit));
  const lines = blameLines(versions, node, moment);
  const written = fieldsWithDatesResolved(state, node);
  const fields = [...readFields(state, node, path)].flatMap(([field, value]) => {
    const at = written.get(field)?.at;
    const commit =
      at === undefined
        ? newestOf(versions, linesOfField(text, lines, field))
        : commitAt(versions, node, moment, at);
    return commit == null ? [] : [{ field, value: toJson(value), ...creditOf(commit) }];
  });
  return {
    path,
    lines: lines.map((one, at) => ({ line: at + 1, text: one.text, ...creditOf(one.commit) })),
    fields,
  };
}

/** Of a change in several parts, names the last, which has the message and is in `wn log`. */
function readCredit(replica: Replica, ref: AnyCommit): Credit {
  const { history, strong } = replica;
  const { commit, device, deviceName, member, hlc, time, msg } =
    'index' in ref
      ? strongCommitSummary(replica, strong.history.commit(ref.index))
      : commitSummary(
          replica,
          commitsOfChange(history, ref).findLast((part) => history.record(part) !== null) ?? ref,
        );
  return {
    commit,
    device,
    deviceName,
    ...(member !== undefined && { member }),
    hlc,
    time,
    subject: msg?.split('\n', 1)[0] ?? null,
  };
}

function commitAt(versions: Versions, node: NodeId, moment: Moment, at: Stamp): AnyCommit | null {
  if (stampLog(at) !== STRONG_LOG_ID) return commitOfStamp(versions.replica.history, at);
  const writes = versions.of(node).strongWritesAt(moment);
  return writes.findLast(({ hlc }) => hlc === stampTime(at)) ?? null;
}

/** For a list or mapping that is stored as text, and so has no write of its own. */
function linesOfField(text: string, lines: readonly BlamedLine[], field: string): BlamedLine[] {
  const { text: quoted, matter } = readWithHandles(text);
  const entry = matter.ok ? matter.entries.find(({ key }) => key === field) : undefined;
  const lineAt = (offset: number): number => quoted.slice(0, offset).split('\n').length - 1;
  return entry === undefined ? [] : lines.slice(...entry.lineRange.map(lineAt));
}

function newestOf(versions: Versions, lines: readonly BlamedLine[]): AnyCommit | undefined {
  const timeOf = ({ commit }: BlamedLine): bigint => versions.after(commit).time;
  return lines.toSorted((a, b) => Number(timeOf(b) - timeOf(a)))[0]?.commit;
}
