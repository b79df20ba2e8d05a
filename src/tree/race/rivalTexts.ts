/** Finds the whole texts that compete with the one that a strong or released file shows. */
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { pathKey, shownFieldAt } from '../../crdt/registry.js';
import { isWaitingChange, type OpenClash } from '../../crdt/text/clashes.js';
import type { Replica } from '../../repo/replica.js';
import { overruledWrites } from '../fields/overruled.js';
import { lostCommitsAmong, statesAround } from './lostCommits.js';
import { textWithWaiting, waitingBehindStrongText } from '../text/hiddenWaiting.js';
import { commonText, wholeTextWrites, type WholeTextWrite } from '../text/wholeTextWrites.js';

export interface RivalText {
  readonly text: string;
  readonly at: Stamp;
  /** The text that it is an edit of. Null if that isn't known. */
  readonly base: string | null;
  /** The places of `base` whose conflict with this text was never decided. */
  readonly disputed?: readonly OpenClash[];
}

/** Oldest first. Empty unless the file shows a whole text, and all its other versions are texts. */
export function rivalTexts(replica: Replica, node: NodeId): readonly RivalText[] {
  if (replica.view.strongText(node) === null) return [];
  const all = [concurrentTexts, overruledTexts, waitingTexts].flatMap((of) => of(replica, node));
  if (!all.every((each) => each !== null)) return [];
  const distinct = new Map(all.map((each) => [each.text, each]));
  return [...distinct.values()].sort((a, b) => (a.at < b.at ? -1 : 1));
}

/** Null stands for a version that is no text. */
type Found = readonly (RivalText | null)[];

/** Ordinary writes since the group has released the text. */
function concurrentTexts(replica: Replica, node: NodeId): Found {
  const shown = shownFieldAt(replica.view.record(node).fields, BODY_FIELD_PATH);
  if (shown === undefined || shown.losers.length === 0) return [];
  const writes = wholeTextWrites(replica, node);
  return shown.losers.map(({ value: text, at }) => {
    if (typeof text !== 'string') return null;
    // `wholeTextOps` may have repeated the write.
    const isSame = (write: WholeTextWrite): boolean =>
      write.text === text && String(write.replaces) === String(writes.get(at)?.replaces);
    const [first = at] = [...writes].find(([, write]) => isSame(write)) ?? [];
    return { text, at: first, base: commonText(writes, shown.at, first) };
  });
}

/** Ordinary commits that a strong commit hadn't seen. Those of one log make one version. */
function overruledTexts(replica: Replica, node: NodeId): Found {
  const body = replica.view.record(node).strong?.fields.get(pathKey(BODY_FIELD_PATH));
  const writes = body?.ignored === true ? overruledWrites(replica, node, body) : [];
  const commits = writes.map(({ ref }) => ref);
  return lostCommitsAmong(node, commits).map((lost) => {
    const [before, after] = statesAround(replica, lost).map(({ view }) => view.content(node));
    if (after?.kind !== 'text') return null;
    const { at } = writes.findLast((write) => stampLog(write.at) === lost.log)!;
    const base = before?.kind === 'text' && before.text !== '' ? before.text : null;
    return { text: after.text, at, base };
  });
}

/** Changes that waited behind a conflict when the file got its first strong commit. */
function waitingTexts(replica: Replica, node: NodeId): Found {
  const { view, fold } = replica;
  const { strong, fields, document } = view.record(node);
  const decidedAt = strong?.fields.get(pathKey(BODY_FIELD_PATH))?.at;
  if (shownFieldAt(fields, BODY_FIELD_PATH)?.at !== decidedAt) return [];
  if (waitingBehindStrongText(replica, node).length === 0) return [];
  const { value, at } = textWithWaiting(replica, node)!;
  const disputed = fold.documents.clashes(node).filter((clash) => !isWaitingChange(clash));
  return [{ text: value as string, at, base: fold.documents.text(node, document), disputed }];
}
