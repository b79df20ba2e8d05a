/** Finds what only strong commits can change, and gives it back to ordinary commits. */
import { orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH, type FieldPath } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { say } from '../../core/phrase.js';
import { batches } from '../../core/collections.js';
import { pathKey } from '../../crdt/registry.js';
import { isOwned } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { boundFieldsOf, type BoundFile } from '../../tree/commit/boundFiles.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import { nodeAt, type CommitOutcome } from '../../tree/commit/workCopy.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import type { ConsensusClient } from '../group/client.js';
import { newNonce } from '../group/requests/requests.js';
import { namesInProse } from '../results/inWords.js';
import type { Repository } from '../workspace/repository.js';
import { guardWrites, sendWrites } from './sendWrites.js';
import { acceptedRequestReport, NOTHING_COMMITTED } from './strongCommit.js';

export interface StrongFile extends BoundFile {
  /** The fields that `wn.yaml` declares as strong. No release frees them. */
  readonly declared: readonly string[];
}

/** Leaves room in a request for each file's marks and creation chain. */
const RELEASES_PER_REQUEST = 100;
const NAMED_MAX = 3;

/** The files at or below these paths that have anything strong. Throws `not_found`. */
export function strongFilesUnder(
  { replica, work }: Pick<Repository, 'replica' | 'work'>,
  tops: readonly string[],
): readonly StrongFile[] {
  const { view } = replica;
  const schema = work.schemaInForce();
  const paths = tops.flatMap((top) =>
    view.typeOf(nodeAt(replica, top)) === 'folder'
      ? [...view.walk(top)].flatMap(({ path, type }) => (type === 'folder' ? [] : path))
      : top,
  );
  return [...new Set(paths)].flatMap((path) => {
    const fields = boundFieldsOf(work, path);
    const specs = supportsFields(path) ? [...(schema.typeOf(path)?.fields ?? [])] : [];
    const declared = specs.flatMap(([name, { strong }]) => (strong ? name : []));
    return fields.length + declared.length === 0 ? [] : { path, fields, declared };
  });
}

/**
 * Reads `FILE FIELD…` or `PATH…`. A word after a file is a path only if it exists, and the file has
 * no such field. Throws `usage` or `not_found`.
 */
export async function fieldsToRelease(
  group: ConsensusClient,
  first: string,
  words: readonly string[],
  timeoutMs: number,
): Promise<readonly BoundFile[]> {
  const { repository } = group;
  const { replica } = repository;
  const path = repository.path(first);
  const known = replica.view.entry(path);
  const owned = known && replica.view.record(known.node).strong;
  // The release passes on the mark of the write that it ends, so this copy must have that write.
  if (words.length === 0 || !words.every((word) => isOwned(owned, fieldPathOf(word))))
    await group.refresh(timeoutMs);
  const node = nodeAt(replica, path);
  if (words.length > 0 && replica.view.typeOf(node) !== 'folder') {
    const isField = (word: string): boolean =>
      word === 'body' ||
      replica.view.fields(node).has(word) ||
      replica.view.record(node).strong?.fields.has(pathKey(fieldPathOf(word))) === true;
    const isPath = (word: string): boolean =>
      !isField(word) && orNull(() => nodeAt(replica, repository.path(word))) !== null;
    const [field, other] = [words.find(isField), words.find(isPath)];
    if (other === undefined) return [{ path, fields: [...new Set(words)] }];
    if (field !== undefined) {
      throw new WnError('usage', `${field} is a field of ${path}, but ${other} is a path`, {
        safe: 'nothing was changed',
        hint: `name one file and its fields, or only paths; for a path, write ./${field}`,
      });
    }
  }
  const tops = [path, ...words.map((word) => repository.path(word))];
  const files = strongFilesUnder(repository, tops).filter(({ fields }) => fields.length > 0);
  if (files.length > 0) return files;
  const names = namesInProse(
    tops.map((top) => top || 'the workspace'),
    NAMED_MAX,
  );
  const [has, it] = tops.length === 1 ? ['has', 'it'] : ['have', 'them'];
  throw new WnError('not_found', `${names} ${has} nothing to release`, {
    safe: 'nothing was changed',
    hint: `ordinary commits can change ${it}, except for the fields that wn.yaml declares as strong`,
  });
}

function fieldPathOf(name: string): FieldPath {
  return name === 'body' ? BODY_FIELD_PATH : name.split('.');
}

/**
 * Gives fields back to ordinary commits. Many files take several requests, and the outcome has the
 * last one's receipt. Throws `conflict`, or `partly` if a later request fails.
 */
export async function releaseFields(
  group: ConsensusClient,
  files: readonly BoundFile[],
  timeoutMs: number,
): Promise<CommitOutcome> {
  const { replica } = group.repository;
  // The fields of one file stay together.
  const all = files.map((file) => ({ path: file.path, writes: releasesOf(replica, file) }));
  const groups = [...batches(all, ({ writes }) => writes.length, RELEASES_PER_REQUEST)];
  // All are guarded first: a write that arrives between two requests must not count as seen.
  const requests = groups.map((batch) => {
    const writes = batch.flatMap((file) => file.writes);
    const guarded = guardWrites(replica, new StrongDraft(replica, newNonce(replica)), writes);
    return { paths: batch.map(({ path }) => path), writes, guarded };
  });
  const stored = { purpose: 'commit', message: null } as const;
  let outcome: CommitOutcome = NOTHING_COMMITTED;
  let released = 0;
  for (const { paths, writes, guarded } of requests) {
    const about = (): string =>
      files.length === 1
        ? [...paths, ...files[0]!.fields].join(', ')
        : namesInProse(paths, NAMED_MAX);
    const { settled, signed } = await sendWrites(
      group,
      { ...guarded, about, stored },
      timeoutMs,
    ).catch((error: unknown) => {
      const { code, message } = rethrowIfBug(error);
      if (released === 0 || code === 'unknown_outcome' || code === 'interrupted') throw error;
      throw new WnError('partly', `released ${released} of ${files.length} files: ${message}`, {
        hint: say`run the command again for the rest; to see what is left: ${wn('strong list')}`,
        cause: error,
      });
    });
    await group.updateFiles();
    released += paths.length;
    const strong = await acceptedRequestReport(group, settled, signed);
    outcome = { ...outcome, ops: outcome.ops + writes.length, strong };
  }
  return outcome;
}

function releasesOf(replica: Replica, { path, fields }: BoundFile): readonly StrongWrite[] {
  const node = nodeAt(replica, path);
  return fields
    .flatMap((field) => (field === 'body' ? contentPaths(replica, node) : [fieldPathOf(field)]))
    .map((each) => ({ action: 'release', node, path: each }));
}

/**
 * The fields that make up a file's content: its body, and owned fields about its representation.
 */
function contentPaths({ view }: Replica, node: NodeId): readonly FieldPath[] {
  const fields = [...(view.record(node).strong?.fields.values() ?? [])];
  const owned = fields.filter(
    ({ path, released }) => released === null && path[0] !== BODY_FIELD_PATH[0],
  );
  return [
    BODY_FIELD_PATH,
    ...owned.map(({ path }) => path).filter(([name]) => typeof name === 'number'),
  ];
}
