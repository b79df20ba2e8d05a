/** What this device knows of a storage's branches, and the commits that change them. */
import { utf8 } from '../../../core/bytes.js';
import { parseJson } from '../../../core/encoding/json.js';
import { tryOr } from '../../../core/errors.js';
import { makeCommit, type GitTreeEntry } from './gitObjects.js';
import type { GitObjectWithId, PackedObject } from './gitPack.js';
import type { ObjectId } from './gitProtocol.js';

interface File {
  readonly id: ObjectId;
  readonly size: number;
}

export interface Branch {
  readonly tip: ObjectId;
  readonly files: ReadonlyMap<string, File>;
  /** Commits that this device pushed, oldest first. Empty for a branch that was fetched. */
  readonly steps: readonly Step[];
}

interface Step {
  readonly commit: ObjectId;
  /** Names of the files that are in this commit and in none before. */
  readonly names: readonly string[];
}

export interface BranchChange {
  readonly folder: string;
  /** The server refuses the change if the branch has moved since. */
  readonly old: Branch | undefined;
  readonly added: ReadonlyMap<string, GitObjectWithId>;
}

export interface BranchUpdate {
  /** Undefined if the update deletes the branch. */
  readonly branch: Branch | undefined;
  readonly objects: readonly GitObjectWithId[];
  /** True if the update drops commits, which a host may forbid. */
  readonly isForced: boolean;
}

/**
 * With `mayForce`, drops the commits that had deleted or replaced files, and deletes a branch that has no file
 * left. Otherwise adds a commit on top.
 */
export async function planUpdate(
  { folder, old, added }: BranchChange,
  deleted: ReadonlySet<string>,
  mayForce: boolean,
): Promise<BranchUpdate> {
  const files = new Map(
    [...(old?.files ?? [])].filter(([name]) => !deleted.has(`${folder}/${name}`)),
  );
  for (const [name, { id, bytes }] of added) files.set(name, { id, size: bytes.byteLength });
  if (mayForce && files.size === 0) return { branch: undefined, objects: [], isForced: true };
  const all = stepsOf(old);
  // Only a purge overwrites a segment. Any earlier commit may have its content, also in a file
  // that was deleted without force.
  const isErased = [...added].some(([name, { id }]) => (old?.files.get(name)?.id ?? id) !== id);
  const firstGone = isErased
    ? 0
    : all.findIndex(({ names }) => names.some((name) => !files.has(name)));
  const isForced = mayForce && firstGone !== -1;
  const before = isForced ? all.slice(0, firstGone) : all;
  const entries = [...files].map(([name, { id }]) => ({ name, id }));
  const parent = before.at(-1)?.commit ?? null;
  const [commit, tree] = await makeCommit(entries, parent, Math.floor(Date.now() / 1_000));
  const steps = tidied([...before, { commit: commit.id, names: [...files.keys()] }], files);
  const objects = [commit, tree, ...added.values()];
  return { branch: { tip: commit.id, files, steps }, objects, isForced };
}

/** Returns a branch's commits with their new files. A fetched branch counts as a single commit. */
function stepsOf(branch: Branch | undefined): readonly Step[] {
  if (branch === undefined || branch.steps.length > 0) return branch?.steps ?? [];
  return [{ commit: branch.tip, names: [...branch.files.keys()] }];
}

/** Leaves out deleted files, and files that an earlier step has. */
function tidied(steps: readonly Step[], files: Branch['files']): readonly Step[] {
  const seen = new Set<string>();
  const isNew = (name: string): boolean => files.has(name) && seen.size < seen.add(name).size;
  return steps.map(({ commit, names }) => ({ commit, names: names.filter(isNew) }));
}

export function encodeBranches(branches: ReadonlyMap<string, Branch>): Uint8Array {
  const lines = [...branches].map(([folder, { tip, files, steps }]) => {
    return [folder, tip, [...files], steps];
  });
  return utf8(JSON.stringify(lines));
}

/** Empty if nothing can be read, as after a power cut. */
export function decodeBranches(bytes: Uint8Array | null): Map<string, Branch> {
  type Line = readonly [string, ObjectId, (readonly [string, File])[], Step[]?];
  const branches = tryOr([], () =>
    (parseJson(bytes) as Line[]).map(
      ([folder, tip, files, steps = []]) =>
        [folder, { tip, files: new Map(files), steps }] as const,
    ),
  );
  return new Map(branches);
}

/** The branch with these files; null if one is missing. `old` and `listed` tell the sizes of files that weren't sent. */
export function branchIn(
  objects: ReadonlyMap<ObjectId, PackedObject>,
  tip: ObjectId,
  entries: readonly GitTreeEntry[],
  old: Branch | undefined,
  listed: ReadonlyMap<ObjectId, number>,
): Branch | null {
  const sizes = new Map([...(old?.files.values() ?? [])].map(({ id, size }) => [id, size]));
  const files = new Map<string, File>();
  for (const { name, id } of entries) {
    const size = objects.get(id)?.size ?? sizes.get(id) ?? listed.get(id);
    if (size === undefined) return null;
    files.set(name, { id, size });
  }
  return { tip, files, steps: old?.tip === tip ? old.steps : [] };
}
