/** Makes a job's summary from its temporary copy, which has checked the whole workspace. */
import { AnsweredRequests } from '../../../consensus/strong/answered.js';
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import { encodeState } from '../../../consensus/ledger/snapshot.js';
import { encodeReceipt } from '../../../consensus/receipts/receiptText.js';
import { concat, fromHex, toHex } from '../../../core/bytes.js';
import type { Commit } from '../../../core/model/commit.js';
import { logId, type NodeId } from '../../../core/model/ids.js';
import type { Remote } from '../../../repo/config/api.js';
import type { Replica } from '../../../repo/replica.js';
import { countEndings } from '../../../repo/startingPoint/api.js';
import { devicesWithReadRight, knownDevicesOf } from '../../../sync/storage/keyring.js';
import { currentKey } from '../../../sync/storage/keys.js';
import { loadStorageState, type KnownStorageState } from '../../../sync/storage/memory.js';
import {
  keysFileName,
  segmentName,
  slotWriterName,
  workspaceFolderName,
} from '../../../sync/storage/names.js';
import { committedSchemaText, SCHEMA_PATH } from '../../../tree/fields/committedSchema.js';
import { baseName, parentPath } from '../../../tree/paths/names.js';
import { conflictsOfClaim } from '../../claims/claimConflicts.js';
import { activeClaims } from '../../group/requests/claimsHere.js';
import { creationSteps } from '../../group/requests/creationChains.js';
import { entitledSigner } from '../../group/requests/rights.js';
import { lastEntryOfClaim } from '../../group/storage/storageLeases.js';
import { openLedger } from '../../workspace/ledger.js';
import type { Repository } from '../../workspace/repository.js';
import { stoppingNumbers, unpassedVoidToken } from '../../group/void/voidState.js';
import {
  asPrevious,
  nameHash,
  placeInFolder,
  type RunnerSummary,
  type FileInSummary,
  type FolderInSummary,
} from './summary.js';

/** Of more files or folders than this, a summary drops those that were added first. */
const PATHS_MAX = 64;

/** What jobs have used. */
export interface SummaryTopics {
  readonly files: readonly string[];
  readonly folders: readonly Omit<FolderInSummary, 'names'>[];
}

/** For a folder to which `commit` has just added a text. */
export function folderTopic(
  replica: Replica,
  path: string,
  commit: Commit,
): SummaryTopics['folders'][number] {
  const epoch = toHex(replica.ports.rng.bytes(8));
  return {
    path,
    nodes: nodesAt(replica, path),
    epoch,
    isLogBegun: false,
    prev: asPrevious(commit),
  };
}

/** Null unless the copy has taken all that it has seen in `deciding`, and may write there. */
export async function makeSummary(
  { replica, signer }: Repository,
  deciding: Remote,
  topics: SummaryTopics,
): Promise<RunnerSummary | null> {
  const { authority, device, ports, strong, index, ws } = replica;
  const [memory, ledger] = [
    await loadStorageState(ports.storage, deciding.name),
    await openLedger(replica),
  ];
  const { state } = ledger;
  const writer = slotWriterName(strong.storage!.seat);
  const slots = memory.segments
    .filter((each) => each.writer === writer)
    .sort((a, b) => a.last - b.last);
  const last = slots.at(-1);
  const readers = new Set(devicesWithReadRight(replica));
  const offered = memory.keys.filter(({ key }) =>
    memory.keysFiles.some((file) => file.key === key),
  );
  const storageKey = currentKey(offered, (reader) => readers.has(reader), knownDevicesOf(replica));
  const deviceName = authority.deviceOf(device).name;
  const isSettled =
    !index.hasPendingCommits() &&
    strong.index === state.index &&
    strong.unreadOrders.length === 0 &&
    stoppingNumbers(replica, ledger).length === 0 &&
    unpassedVoidToken(replica) === null &&
    memory.segments.every(({ tried }) => tried === undefined) &&
    (last?.strong?.head ?? (state.index === state.configuration.index && strong.storage!.head)) ===
      toHex(state.entryHash);
  if (
    !isSettled ||
    last === undefined ||
    storageKey === null ||
    deviceName === null ||
    !readers.has(device)
  )
    return null;

  const files = [...new Set(topics.files)]
    .slice(-PATHS_MAX)
    .flatMap((path) => summariseFile(replica, ledger, path) ?? []);
  const folders = [...new Map(topics.folders.map((each) => [each.path, each])).values()]
    .slice(-PATHS_MAX)
    .flatMap((each) => summariseFolder(replica, each) ?? []);
  const entitled = entitledSigner(replica, await signer(), 'strong');
  const nowMs = ports.clock.wallMs();
  const ends = [...readers].flatMap((reader) =>
    authority.capsInForce(reader, nowMs).flatMap(({ cap }) => cap.exp ?? []),
  );
  return {
    key: fromHex(storageKey.key),
    untilMs: ends.reduce((least, ms) => Math.min(least, ms), Number.MAX_SAFE_INTEGER),
    endings: countEndings(replica),
    included: includedFiles(memory, workspaceFolderName(ws), writer),
    lastSlot: last.last,
    state: encodeState({ ...state, answered: AnsweredRequests.none }),
    move: encodeReceipt(await ledger.receipt(state.configuration.index)),
    recovery: authority.genesis()?.recovery ?? null,
    lastToken: strong.lastToken,
    claims: Array.from(activeClaims(replica), ({ node, claim: { token } }) => {
      const entry = lastEntryOfClaim(ledger, node, state.nodes.get(node)!.claim!);
      return { node, token, renewedMs: ledger.settled(entry).timeMs };
    }),
    deviceName,
    right: entitled && { cap: entitled.cap, caps: entitled.caps, control: entitled.control },
    basis: [...strong.handedIn.frontier].slice(0, 1).map(([log, seq]) => ({ log, seq })),
    schema: committedSchemaText(replica),
    ...watched(replica, [SCHEMA_PATH, ...[...files, ...folders].map(({ path }) => path)]),
    ...{ files, folders },
  };
}

function includedFiles(
  memory: KnownStorageState,
  folder: string,
  slotWriter: string,
): RunnerSummary['included'] {
  const segments = memory.segments.filter(
    ({ writer, goneMs }) => writer !== slotWriter && goneMs === undefined,
  );
  const { secondAddress } = memory;
  return [
    ...segments.map((part) => ({
      name: segmentName(folder, part),
      tag: part.tag === 'unread' ? null : part.tag,
    })),
    ...memory.keysFiles.map((file) => ({ name: keysFileName(folder, file.folder), tag: file.tag })),
    // These were sealed for others, before this job's ticket was made.
    ...Object.entries(memory.unreadable).flatMap(([name, [tag]]) =>
      name.endsWith('/keys') ? { name, tag } : [],
    ),
    ...(secondAddress ? [{ name: secondAddress.name, tag: secondAddress.tag }] : []),
  ];
}

function summariseFile(replica: Replica, ledger: Ledger, path: string): FileInSummary | null {
  const { view } = replica;
  const entry = view.entry(path);
  if (entry?.type !== 'file' || entry.united.length > 1) return null;
  const { node } = entry;
  // A summary knows no conflicts, so the retry of a refused job would run its command.
  if (conflictsOfClaim(replica, ledger, node).hiding !== null) return null;
  const fields = [...(view.record(node).strong?.fields.values() ?? [])];
  const ownedKeys = fields.flatMap(({ path: [name, deeper], released, ignored }) =>
    typeof name === 'string' && deeper === undefined && released === null && !ignored ? name : [],
  );
  const steps = creationSteps(replica, ledger, node, new Map());
  return { path, node, steps, ownedKeys, hasStatus: view.fields(node).has('status') };
}

/** Null if another folder has that path by now, or if the commit's right has ended. */
function summariseFolder(
  replica: Replica,
  folder: SummaryTopics['folders'][number],
): FolderInSummary | null {
  const { authority, device, history, ports, view } = replica;
  const { path, nodes, epoch } = folder;
  const log = logId(device, epoch);
  const seq = history.log(log)?.folded ?? -1;
  const isLogBegun = seq >= folder.prev.seq;
  const prev = isLogBegun ? asPrevious(history.commit({ log, seq })) : folder.prev;
  const mayUse = authority
    .capsInForce(device, ports.clock.wallMs())
    .some(({ id }) => id === prev.cap);
  if (!mayUse || history.find(prev.id) === null || String(nodesAt(replica, path)) !== String(nodes))
    return null;
  const children = [...view.walk(path)].filter((entry) => parentPath(entry.path) === path);
  const names = concat(children.map(({ name }) => nameHash(name)));
  return { ...folder, isLogBegun, prev, names };
}

function watched(
  replica: Replica,
  paths: readonly string[],
): Pick<RunnerSummary, 'watchedNodes' | 'watchedPlaces'> {
  const [nodes, places] = [new Set<NodeId>(), new Set<string>()];
  for (const path of paths) {
    for (let at = path; at !== ''; at = parentPath(at)) {
      for (const node of nodesAt(replica, at)) nodes.add(node);
      for (const parent of nodesAt(replica, parentPath(at)))
        places.add(placeInFolder(parent, baseName(at)));
    }
  }
  return { watchedNodes: [...nodes], watchedPlaces: [...places] };
}

function nodesAt({ root, view }: Replica, path: string): readonly NodeId[] {
  const entry = path === '' ? { node: root, united: [] } : view.entry(path);
  return entry === null ? [] : [...new Set([entry.node, ...entry.united])];
}
