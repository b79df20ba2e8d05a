/**
 * A copy with the setting `receive.tag` shows the tagged state in its folder, and not the newest.
 *
 * The tree state records those older versions as what they are, so they never look like edits. Each
 * worknode that differs between the tag and the present stays marked as outdated, so the ordinary
 * update brings the newest files once the setting is gone.
 */
import { equalBytes, toHex, utf8 } from '../../core/bytes.js';
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { WnError } from '../../core/errors.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { sha256 } from '../../core/model/crypto.js';
import { asTyped, elsewhere, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { VERSION } from '../../core/version.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import { followedTagName } from '../../repo/config/api.js';
import {
  currentStateOf,
  plainMomentsOf,
  possiblyDifferingNodes,
  stateAtMomentSync,
  type Moment,
  type StateAtMoment,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { findTag, keepingOrders, momentOfState } from '../../repo/tags/api.js';
import { openTag } from '../text/taggedFiles.js';
import { recordOfMove } from './moveRecord.js';

export interface TaggedFiles {
  /** The hash of the tagged files. */
  readonly id: string;
  readonly state: StateAtMoment;
}

interface CheckedNote {
  readonly basis: string;
  /** The hash of the files. */
  readonly id: string;
}

export class FollowedTag {
  /** Checking a tag reads all of its files, so a copy does that once for each move. */
  private verified: { readonly key: string; readonly id: string; readonly moment: Moment } | null =
    null;

  /** A guest follows the tag of the copy that hosts it. */
  constructor(
    readonly replica: Replica,
    private readonly owner: Pick<Replica, 'config'> = replica,
  ) {}

  /** Null unless this copy follows a tag. */
  get name(): string | null {
    return followedTagName(this.owner.config);
  }

  /** Changes whenever the tagged files may have. Cheap. Null while there is no such tag. */
  get key(): string | null {
    const tag = findTag(this.replica, this.name ?? '');
    if (tag === null) return null;
    const kept = [...keepingOrders(this.replica, tag.state.purges).values()];
    const counting = kept.flatMap((record) => (record?.counts === true ? record.order : []));
    return [tag.state.id, tag.hlc, this.replica.purges.all.length, ...counting].join(' ');
  }

  /** The printed id of the state that the tag names. Null unless this copy follows one that is set. */
  get release(): string | null {
    const tag = this.name === null ? null : findTag(this.replica, this.name);
    return tag && showId(tag.state.id);
  }

  /** The name of the build that the tag names. Null unless `wn deploy` has moved the followed tag. */
  get build(): string | null {
    const tag = this.name === null ? null : findTag(this.replica, this.name);
    return recordOfMove(this.replica, tag ?? undefined)?.build ?? null;
  }

  /** Returns the reason if the tag can't be shown. All commits made here must be flushed first. */
  open(): TaggedFiles | WnError {
    const { replica, key, verified } = this;
    const name = this.name ?? '';
    const tag = findTag(replica, name);
    if (tag === null || key === null) return missingTagError(name);
    if (verified?.key === key)
      return { id: verified.id, state: stateAtMomentSync(replica, verified.moment) };
    try {
      const noted = decodeCheckedJson(this.note.get()) as CheckedNote | null;
      const moment = momentOfState(replica, tag.state, `the tag ${name}`);
      const { id, state } =
        noted?.basis === basisOfCheck(key, moment)
          ? { id: noted.id, state: stateAtMomentSync(replica, moment) }
          : openTag(replica, tag);
      this.verified = { key, id, moment };
      return { id, state };
    } catch (error) {
      if (error instanceof WnError && !['interrupted', 'damage'].includes(error.code)) return error;
      throw error;
    }
  }

  /** Spares later processes the check of `open`. Call it under the writer lock, before a flush. */
  noteCheck(): void {
    if (this.verified === null) return;
    const { key, id, moment } = this.verified;
    const noted: CheckedNote = { basis: basisOfCheck(key, moment), id };
    const bytes = encodeCheckedJson(noted);
    if (!equalBytes(bytes, this.note.get() ?? new Uint8Array())) this.note.set(bytes);
  }

  /** Ends with the index from which the files were computed, and never goes to another copy. */
  private get note(): ReturnType<Replica['note']> {
    return this.replica.note('checked tag', { untilReboot: true });
  }

  /** Why the followed tag can't be shown. Null if it can, or if this copy follows none. */
  get problem(): WnError | null {
    const opened = this.name === null ? null : this.open();
    return opened instanceof WnError ? opened : null;
  }

  /** The replica as the folder should show it. Null while there is a `problem`. */
  shown(): Replica | null {
    if (this.name === null) return this.replica;
    const opened = this.open();
    return opened instanceof WnError ? null : replicaShowing(this.replica, opened.state);
  }

  /**
   * The large contents that the folder needs, and this copy lacks. A file that is written already, and
   * that the tag has in its newest version, lacks nothing.
   */
  missingBlobs(): readonly BlobRef[] {
    const shown = this.shown();
    if (shown === null) return [];
    const { view } = shown;
    const omitted = new OmittedFolders(shown);
    const entries = shown.dirtyNodes().flatMap((node) => {
      const entry = view.entryOf(node);
      // A move or a delete of a folder may mark only the folder itself.
      const isElsewhere = entry?.type === 'folder' && this.replica.view.pathOf(node) !== entry.path;
      return isElsewhere ? [...view.walk(entry.path)] : (entry ?? []);
    });
    return entries.flatMap((entry) => {
      const ref = omitted.has(entry) ? null : view.blobOf(entry.node);
      return ref === null || view.holdsBlob(ref) ? [] : [ref];
    });
  }

  /** For commands that would write other versions into the folder. Throws `usage`. */
  refuseOtherVersions(): void {
    if (this.name === null) return;
    throw new WnError('usage', `this copy shows only what the tag ${this.name} names`, {
      safe: 'nothing was changed',
      hint: say`do this in another copy and move the tag there, or drop an edit here: ${wn('restore', [asTyped('PATH')], { discard: true })}`,
    });
  }
}

/** All from which the tagged files are computed, besides the commits, which don't change. */
function basisOfCheck(key: string, moment: Moment): string {
  const moments = plainMomentsOf(moment).map(({ frontier, strongIndex, verdicts }) => [
    [...frontier],
    strongIndex,
    verdicts,
  ]);
  const parts = [VERSION, key, ...moments];
  return toHex(sha256(utf8(JSON.stringify(parts))));
}

/** How to get rid of a local change in a copy that follows a tag, whose view `shown` has. */
export function dropHint(shown: Replica, path: string): UserText {
  return shown.view.entry(path) === null
    ? 'to drop the change, move it out of the folder'
    : say`to drop the change: ${wn('restore', [workspacePath(path)], { discard: true })}`;
}

function missingTagError(name: string): WnError {
  return new WnError('not_found', `this copy follows the tag ${name}, which isn’t set`, {
    hint: say`in a copy that has the wanted files, run ${elsewhere(wn('tag', [name]))} and ${elsewhere(wn('sync'))}; then sync here`,
  });
}

/** The replica with an earlier view, for the code that compares and writes files. */
export function replicaShowing(replica: Replica, tagged: StateAtMoment): Replica {
  const differing = differingNodes(replica, tagged);
  const { config } = replica;
  const overrides: Partial<Replica> = {
    view: tagged.view,
    fold: tagged.fold,
    // With the time of its last edit, a file would look unchanged to a cache after a rollback.
    config: { ...config, settings: { ...config.settings, 'receive.fileTime': 'arrival' } },
    dirtyNodes: () => [...new Set([...replica.dirtyNodes(), ...differing])],
    markUpToDate: (nodes) => replica.markUpToDate(nodes.filter((node) => !differing.has(node))),
  };
  return new Proxy(replica, {
    get(target, name: keyof Replica) {
      const value: unknown = Reflect.get(overrides, name) ?? Reflect.get(target, name);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}

/** With the folders above them, since a folder may show only because of its files. */
function differingNodes(replica: Replica, tagged: StateAtMoment): ReadonlySet<NodeId> {
  const nodes = new Set(possiblyDifferingNodes(replica, tagged, currentStateOf(replica)));
  for (const node of nodes) {
    for (const { view } of [replica, tagged])
      nodes.add(view.record(node).placed?.parent ?? replica.root);
  }
  nodes.delete(replica.root);
  return nodes;
}
