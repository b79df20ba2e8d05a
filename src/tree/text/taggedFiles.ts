/** The files that a tag names, and the hash by which each copy checks that it has the same ones. */
import { fromHex } from '../../core/bytes.js';
import { encodeCanonical, type Canonical } from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { hasher } from '../../core/model/crypto.js';
import { ATTRIBUTE, NODE_TYPES, type NodeType } from '../../core/model/op.js';
import { say } from '../../core/phrase.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { includes } from '../../repo/history/api.js';
import {
  stateAtMomentSync,
  type FoldedState,
  type Moment,
  type StateAtMoment,
} from '../../repo/past/api.js';
import type { ReplicaState } from '../../repo/replicaState.js';
import { momentOfState, type StoredMoment, type TagState } from '../../repo/tags/api.js';
import type { ViewEntry } from '../../repo/view.js';
import { isPrivateNode, renderNode } from './renderFile.js';

export interface OpenedTag {
  readonly moment: Moment;
  readonly state: StateAtMoment;
  /** The hash of the files. It differs from the tag's only if a purge has removed some. */
  readonly id: string;
}

/**
 * Computes a tag's files, and checks them against its hash. Reads every text. Throws `not_found`
 * while commits are missing, and `invalid` if the files differ. All commits made here must be flushed.
 */
export function openTag(
  replica: ReplicaState,
  tag: { readonly name: string; readonly state: TagState },
): OpenedTag {
  const moment = momentOfState(replica, tag.state, `the tag ${tag.name}`);
  const state = stateAtMomentSync(replica, moment);
  const id = hashOfFiles(state);
  if (id === tag.state.id || hasLostPurgedFiles(replica, tag.state, state))
    return { moment, state, id };
  throw new WnError('invalid', `this copy computes other files for ${tag.name} than were tagged`, {
    safe: 'nothing was changed',
    hint: say`update wn on this device, then run: ${wn('reindex')}`,
  });
}

/** Without the check of `openTag`, so it reads no file. Throws `not_found` while commits are missing. */
export function openState(replica: ReplicaState, state: StoredMoment): StateAtMoment {
  return stateAtMomentSync(replica, momentOfState(replica, state, 'the release'));
}

/** Equal for equal paths, modes and contents, whatever their history. Needs no chunks. */
export function hashOfFiles(state: FoldedState): string {
  return hashOfListing(
    Iterator.from(state.view.walk()).map((entry) => [entry.path, fileFactsOf(state, entry)]),
  );
}

/** `files` are in the order of `View.walk`. */
export function hashOfListing(files: Iterable<readonly [path: string, FileFacts]>): string {
  const all = hasher('wn/tagged-files/1');
  for (const [path, facts] of files) all.update(encodeCanonical(partsOf(path, facts)));
  return all.hex();
}

/** All that a tag says about a path. */
export interface FileFacts {
  readonly type: NodeType;
  /** Of the bytes, or of a link's target. Empty for a folder. */
  readonly hash: string;
  readonly isExecutable: boolean;
  readonly isPrivate: boolean;
}

export function fileFactsOf(state: FoldedState, { node, path, type }: ViewEntry): FileFacts {
  const { view } = state;
  const content = view.content(node);
  const shown = content.kind === 'blob' ? content.ref : renderNode(state, node, path);
  return {
    type,
    hash: shown !== null && 'hash' in shown ? shown.hash : '',
    isExecutable: type === 'file' && view.attribute(node, ATTRIBUTE.executable) === true,
    isPrivate: isPrivateNode(view, node),
  };
}

function partsOf(path: string, { type, hash, isExecutable, isPrivate }: FileFacts): Canonical {
  const mode = (isExecutable ? 1 : 0) + (isPrivate ? 2 : 0);
  return [path, NODE_TYPES.indexOf(type), mode, hash === '' ? null : fromHex(hash)];
}

/** The large contents of a state that aren't all here. */
export function missingBlobs({ view }: FoldedState): readonly BlobRef[] {
  return [...view.walk()]
    .flatMap(({ node }) => view.blobOf(node) ?? [])
    .filter((ref) => !view.holdsBlob(ref));
}

/** Whether a purge after the tag has erased a worknode that existed by then. */
function hasLostPurgedFiles(
  { purges, index, history, strong }: ReplicaState,
  tagged: TagState,
  { frontier, strongIndex }: Pick<StateAtMoment, 'frontier' | 'strongIndex'>,
): boolean {
  const nodes = purges.all.slice(tagged.purges).flatMap(({ targets }) => targets.nodes);
  return nodes.some((node) => {
    const first = index.oldestOpRef(node);
    if (first && includes(frontier, { log: history.logOfNumber(first.log), seq: first.seq }))
      return true;
    return strong.history.touches(node, 0, strongIndex);
  });
}
