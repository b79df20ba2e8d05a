/**
 * Invariants once all devices have received everything. All files are identical, and so are the
 * views. Replaying the logs gives the same state. No work is pending, and nothing typed is lost.
 */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { fsck } from '../../src/repo/upkeep/checkAndRepair.js';
import { EMPTY_NODE, type NodeRecord } from '../../src/repo/fold/node.js';
import { key } from '../../src/repo/index/tables.js';
import type { Replica } from '../../src/repo/replica.js';
import { encodeFields } from '../../src/crdt/registry.js';
import { encodeCanonical } from '../../src/core/encoding/canonical.js';
import { toHex } from '../../src/core/bytes.js';
import { hashHex } from '../../src/core/model/crypto.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { clashesOf } from './clashes.js';
import type { ViewEntry } from '../../src/repo/view.js';
import { candidatesBelow, type Candidate } from '../../src/tree/query/candidates.js';
import { fieldOfFile, readFields } from '../../src/tree/text/readFields.js';
import type { Device } from './device.js';
import { readable, type Ledger } from './ledger.js';
import { itemsBelow, textOf } from './user.js';
import type { World } from './world.js';

/** Number of rounds within which all changes must have settled. */
const ROUNDS_MAX = 12;

/** Lets all devices commit and sync with each other until nothing changes. */
export async function settle(world: World): Promise<void> {
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const before = stateOf(world);
    for (const device of world.devices) {
      world.passTime();
      const { refused } = await device.commitAsMeant();
      assert.deepEqual(refused, [], `${device.name}: a file was refused`);
      assert.deepEqual(device.mismatched, [], `${device.name}: a commit has reported a bug`);
    }
    for (const [near, far] of pairs(world.devices)) await world.sync(near, far);
    if (round > 0 && stateOf(world) === before) return;
  }
  assert.fail(`still changing after ${ROUNDS_MAX} rounds`);
}

export function pairs<T>(items: readonly T[]): (readonly [T, T])[] {
  return items.flatMap((a, index) => items.slice(index + 1).map((b) => [a, b] as const));
}

function stateOf(world: World): string {
  return world.devices
    .map(({ replica, files }) => replica.view.frontier().join() + JSON.stringify(treeOf(files)))
    .join();
}

/** Returns every path with its content (readable text and hash) and mode. */
export function treeOf(files: Device['files']): Readonly<Record<string, string>> {
  const tree: Record<string, string> = {};
  for (const { path, node } of itemsBelow(files.find(''), '')) {
    if (node.kind === 'folder') tree[`${path}/`] = 'folder';
    else if (node.kind === 'symlink') tree[path] = `→ ${node.target}`;
    else
      tree[path] =
        `${node.executable ? 'x ' : ''}${hashHex('wn/file/1', node.content.bytes).slice(0, 16)} ` +
        JSON.stringify(readable(bytesText(node.content.bytes)));
  }
  return Object.fromEntries(Object.entries(tree).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function bytesText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('utf8');
}

/** Checks all devices after `settle`. */
export async function checkAgreement(world: World, ledger: Ledger): Promise<void> {
  const [first, ...others] = world.devices;
  assert(first !== undefined);
  for (const device of world.devices) await checkAtRest(device);
  for (const other of others) {
    const pair: string = `${first.name} and ${other.name}`;
    assert.deepEqual(
      other.replica.view.frontier(),
      first.replica.view.frontier(),
      `frontiers of ${pair}`,
    );
    assert.deepEqual(dump(other.replica), dump(first.replica), `worknodes of ${pair}`);
    assert.equal(other.replica.view.hash(), first.replica.view.hash(), `view hashes of ${pair}`);
    assert.deepEqual(treeOf(other.files), treeOf(first.files), `files of ${pair}`);
    assert.deepEqual(conflictsOf(other), conflictsOf(first), `conflicts of ${pair}`);
  }
  for (const device of world.devices) {
    checkNothingLost(device, ledger);
    await checkFromScratch(device);
  }
}

function conflictsOf({ replica }: Device): readonly string[] {
  return listConflicts(replica).map(({ kind, path }) => `${kind} ${path}`);
}

/** Checks that no work is pending, nothing is uncommitted, and the files match the view. */
export async function checkAtRest({ name, replica, work, files }: Device): Promise<void> {
  const status = await work.status();
  assert.deepEqual(status.changes, [], `${name}: status says that something changed`);
  assert.deepEqual(replica.dirtyNodes(), [], `${name}: worknodes are still out of step`);
  assert.deepEqual(replica.view.waiting(), { pending: 0, held: 0 }, `${name}: commits wait`);
  const shown = [...replica.view.walk()].map(({ path, type }) =>
    type === 'folder' ? `${path}/` : path,
  );
  assert.deepEqual(Object.keys(treeOf(files)), shown.sort(), `${name}: files and view differ`);
}

export function checkNothingLost({ name, replica, files }: Device, ledger: Ledger): void {
  const texts = itemsBelow(files.find(''), '').map(textOf);
  assert.deepEqual(
    ledger.missingIn([...texts, ...[...clashesOf(replica)].map(({ lost }) => lost)]),
    [],
    `${name}: lost`,
  );
  for (const text of texts)
    assert.deepEqual(ledger.doubledIn(text), [], `${name}: twice in one file`);
}

/** Checks that moved lines aren't in both places, if no move was ambiguous. */
export function checkMoved({ name, files }: Device, ledger: Ledger): void {
  const texts = itemsBelow(files.find(''), '').map(textOf);
  assert.deepEqual(ledger.inSeveral(texts), [], `${name}: in several files`);
}

/** Rebuilds the index, compares the state, and checks the logs. */
export async function checkFromScratch(device: Device): Promise<void> {
  checkSummaries(device.replica);
  const before = dump(device.replica);
  const hash = device.replica.view.hash();
  await device.reindex();
  assert.deepEqual(dump(device.replica), before, `${device.name}: folded from scratch`);
  assert.equal(device.replica.view.hash(), hash, `${device.name}: view hash from scratch`);
  const check = await fsck(device.replica, { full: true });
  assert.deepEqual(check.problems, [], `${device.name}: fsck`);
}

/** Checks that a search by the summaries of fields finds what the files themselves have. */
export function checkSummaries(replica: Replica): void {
  const files = [...replica.view.walk()].filter(({ type }) => type !== 'folder');
  const fieldsOf = ({ node, path }: ViewEntry) => readFields(replica, node, path);
  const bare = ({ summary: _summary, ...entry }: Candidate): ViewEntry => entry;
  const all = [...candidatesBelow(replica, '', () => true)];
  assert.deepEqual(all.map(bare), files);
  for (const file of all) {
    for (const name of ['status', ...fieldsOf(file).keys()])
      assert.deepEqual(fieldOfFile(replica, file, name), fieldsOf(file).get(name), file.path);
  }
  for (const status of new Set(files.map((file) => fieldsOf(file).get('status')))) {
    if (status === undefined) continue;
    const found = [...candidatesBelow(replica, '', (each) => each === status)];
    assert.deepEqual(
      found
        .filter((file) => isDeepStrictEqual(fieldOfFile(replica, file, 'status'), status))
        .map(bare),
      files.filter((file) => isDeepStrictEqual(fieldsOf(file).get('status'), status)),
    );
  }
}

/** Returns the whole state of each worknode by id, in a form that can be compared. */
export function dump(replica: Replica): Readonly<Record<string, unknown>> {
  const stored = [...replica.tables.prefix(key.table('node'))].map(([at]) => at.slice(2));
  const nodes = stored.filter((node) => !isDeepStrictEqual(replica.view.record(node), EMPTY_NODE));
  const conflicts = new Set(
    [...replica.tables.prefix(key.table('conflict'))].map(([at]) => at.slice(2)),
  );
  return Object.fromEntries(
    nodes.sort().map((node) => {
      const record = replica.view.record(node);
      return [
        node,
        { ...plain(record), text: replica.view.text(node), listed: conflicts.has(node) },
      ];
    }),
  );
}

/** Sorts sets, since the order in which commits arrived doesn't matter. */
function plain(record: NodeRecord): Readonly<Record<string, unknown>> {
  const { created, placed, moves, deletes, kept, revived, touches, fields, document } = record;
  const { updated, shown, conflict, kids } = record;
  return {
    created,
    placed: placed && `${placed.at} ${placed.parent} ${placed.name}`,
    moves: moves.map(({ at, seq, parent, name }) => `${at} ${seq} ${parent} ${name}`).sort(),
    deletes: deletes.map(({ log, seq }) => `${log}/${seq}`).sort(),
    kept: kept.map(({ log, seq }) => `${log}/${seq}`).sort(),
    revived: [...revived].map(([log, seq]) => `${log}/${seq}`).sort(),
    touches: [...touches].map(([log, seq]) => `${log}/${seq}`).sort(),
    fields: toHex(encodeCanonical(encodeFields(fields))),
    heads: document?.heads.map(({ log, seq, index }) => `${log}/${seq}/${index}`).sort(),
    last:
      document &&
      [...document.last].map(([log, { seq, index }]) => `${log}/${seq}/${index}`).sort(),
    whiteout: document?.whiteout,
    updated,
    shown,
    conflict,
    kids,
  };
}
