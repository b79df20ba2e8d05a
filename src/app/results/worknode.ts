/** A worknode as `--json` shows it. */
import { showWallTime, type Stamp } from '../../core/model/hlc.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type NodeType } from '../../core/model/op.js';
import { strongAuthor, type StrongNode } from '../../repo/fold/api.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { hasConflict } from '../../tree/conflicts/conflicts.js';
import { toJson } from '../../tree/fields/field.js';
import { bodyText, fileContentOf } from '../../tree/text/readFile.js';
import { isPrivateNode } from '../../tree/text/renderFile.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath } from '../../tree/paths/names.js';
import type { Schema } from '../../tree/fields/schema.js';
import { TaskReadiness } from '../../tree/tasks/readiness.js';
import type { Task } from '../../tree/tasks/references.js';
import { readFields } from '../../tree/text/readFields.js';
import { authorship, ownerOf, type Authorship, type ClaimOwner } from './authorship.js';
import { fieldName } from './operations.js';

export interface WorknodeResult extends Partial<Authorship>, ClaimAndOwnedFields {
  readonly id: string;
  /** Its path, or its last one if it is deleted. */
  readonly path: string;
  readonly type: NodeType;
  /** The type in `wn.yaml` whose pattern matches the path. */
  readonly declared: string | null;
  /** By name. A folder has the fields of its README.md. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** The text below the front matter. Null for folders and binary files. */
  readonly body: string | null;
  readonly created: Authorship | null;
  /** Present if it is deleted, or doesn't exist yet at the chosen revision. */
  readonly deleted?: true;
  /** The receipt of its last strong commit, if the caller asked for it. */
  readonly receipt?: string;
  /** Present if it has unresolved conflicts. */
  readonly conflict?: true;
  /** Present for an open task that can't start yet: the reasons. */
  readonly notReady?: readonly string[];
  /** Present for a task whose claim ran out while it was in progress. It is ready again. */
  readonly abandoned?: true;
  readonly size?: number;
  readonly hash?: string;
  readonly executable?: true;
  /** Present for a file or folder that only its owner may read. */
  readonly private?: true;
  /** Present if this copy lacks part of the content. */
  readonly missing?: true;
  /** The number of entries in a folder. */
  readonly children?: number;
}

/** Shows the worknode at the revision of `folded`, with today's names of authors. */
export function worknodeResult(
  replica: Replica,
  folded: FoldedState,
  node: NodeId,
  schema: Schema,
): WorknodeResult {
  const { view } = folded;
  const shownAt = view.pathOf(node);
  const path = shownAt ?? lastKnownPath(view, node);
  const record = view.record(node);
  const type = view.typeOf(node);
  const isContested =
    view === replica.view
      ? hasConflict(replica, node)
      : record.conflict || folded.fold.documents.clashes(node).length > 0;
  const by = (at: Stamp): Authorship =>
    authorship(replica, at, strongAuthor(record.strong, at) ?? undefined);
  return {
    id: showId(node),
    path,
    type,
    declared: schema.typeOf(path)?.name ?? null,
    ...(type === 'folder' ? folderFacts(folded, path) : fileFacts(folded, node, path)),
    ...(isPrivateNode(view, node) && { private: true as const }),
    ...(record.updated !== null && by(record.updated)),
    ...claimAndOwnedFields(replica, record.strong),
    created: record.created === null ? null : by(record.created.at),
    ...(shownAt === null && { deleted: true as const }),
    ...(isContested && { conflict: true as const }),
    ...(view === replica.view && shownAt !== null && taskFacts(replica, schema, { node, path })),
  };
}

function taskFacts(
  replica: Replica,
  schema: Schema,
  task: Task,
): Pick<WorknodeResult, 'notReady' | 'abandoned'> {
  const readiness = new TaskReadiness(replica, schema);
  const notReady = readiness.whyNotReady(task);
  return {
    ...(notReady.length > 0 && { notReady }),
    ...(readiness.isAbandoned(task) && { abandoned: true }),
  };
}

type Facts = Pick<
  WorknodeResult,
  'fields' | 'body' | 'size' | 'hash' | 'executable' | 'missing' | 'children'
>;

function folderFacts(folded: FoldedState, path: string): Facts {
  const readme = folded.view.entry(joinPath(path, 'README.md'));
  return {
    fields: readme === null ? {} : fieldsJson(folded, readme.node, readme.path),
    body: null,
    children: folded.view.children(path)?.length ?? 0,
  };
}

function fileFacts(folded: FoldedState, node: NodeId, path: string): Facts {
  const file = fileContentOf(folded, node, path);
  const executable = folded.view.attribute(node, ATTRIBUTE.executable) === true;
  return {
    fields: fieldsJson(folded, node, path),
    body: file?.text == null ? null : bodyText(path, file.text),
    ...(file !== null && { size: file.size, hash: file.hash }),
    ...(executable && { executable }),
    ...(file?.missing === true && { missing: true }),
  };
}

/** Nested fields have their path as name. */
function fieldsJson(folded: FoldedState, node: NodeId, path: string): Record<string, unknown> {
  const fields = [...readFields(folded, node, path)];
  return Object.fromEntries(fields.map(([name, value]) => [name, toJson(value)]));
}

export interface ClaimAndOwnedFields {
  /**
   * Fields that only strong commits may write, each with the index of the entry that wrote it last.
   */
  readonly owned?: Readonly<Record<string, number>>;
  readonly claim?: ClaimOwner & { readonly token: number; readonly until: string };
}

/** Empty for a worknode without strong state. */
export function claimAndOwnedFields(
  replica: Replica,
  strong: StrongNode | null,
): ClaimAndOwnedFields {
  if (strong === null) return {};
  const owned = [...strong.fields.values()].filter(({ released }) => released === null);
  const { claim } = strong;
  return {
    ...(owned.length > 0 && {
      owned: Object.fromEntries(owned.map(({ path, index }) => [fieldName(path), index])),
    }),
    ...(claim !== null && {
      claim: {
        ...ownerOf(replica, claim.owner),
        token: claim.token,
        until: showWallTime(claim.sinceMs + claim.leaseMs),
      },
    }),
  };
}
