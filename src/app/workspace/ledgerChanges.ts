/** Turns the ledger's outcomes into the changes that the replica folds. */
import { Ledger } from '../../consensus/ledger/ledger.js';
import { LEDGER_CHECKPOINT_PATH } from '../../consensus/ledger/ledgerIndex.js';
import { isLedgerDamage } from '../../consensus/ledger/records.js';
import type { Basis } from '../../consensus/strong/basis.js';
import { CONFIGURATION_CODEC, storageOf } from '../../consensus/strong/configuration.js';
import { genesisOf } from '../../consensus/strong/group.js';
import { isWorknodeEffect } from '../../consensus/strong/outcome.js';
import { rosterRecordsIn } from '../../consensus/strong/rosterRequest.js';
import { toHex } from '../../core/bytes.js';
import { nonEmpty } from '../../core/collections.js';
import { hasCode, nullIfThrows } from '../../core/errors.js';
import { mappedStorage } from '../../core/mappedStorage.js';
import type { Commit } from '../../core/model/commit.js';
import { hlcFromMs } from '../../core/model/hlc.js';
import type { StrongChange } from '../../core/model/strong.js';
import type { Storage } from '../../core/ports.js';
import type { DecidedEntry, RosterEntry, StrongLogUpdate } from '../../repo/strong/api.js';
import { damageNotes } from './ledgerDamage.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';

/** The effects of the ledger in `storage` after an entry, as far as the ledger is readable. */
export async function readStrongChangesAfter(
  storage: Storage,
  after: number,
  genesis: Commit,
): Promise<StrongLogUpdate> {
  const onDamage = damageNotes(storage);
  const options = { genesis: genesisOf(genesis), writer: false, onDamage };
  try {
    return ledgerChangesAfter(await Ledger.open({ ...options, storage }), after);
  } catch (error) {
    if (!hasCode(error, 'damage')) throw error;
    const ledger = await Ledger.open({ ...options, storage: withoutCheckpoint(storage) });
    return ledgerChangesAfter(ledger, after);
  }
}

/** Hides the checkpoint, so that the ledger is evaluated from its start. */
export function withoutCheckpoint(storage: Storage): Storage {
  return mappedStorage(storage, (path) => (path === LEDGER_CHECKPOINT_PATH ? 'strong/none' : path));
}

/** What the entries after `after` change in the replica. */
export function ledgerChangesAfter(ledger: Ledger, after: number): StrongLogUpdate {
  const { index, successions, configuration, entryHash } = ledger.state;
  const encoded = encodeCanonical(CONFIGURATION_CODEC.encode(configuration));
  const update = { index, ...changesOf(ledger, after), successions, configuration: encoded };
  const storage = storageOf(configuration);
  if (storage === null) return update;
  const { seat, address } = storage;
  const head = toHex(entryHash);
  return { ...update, storage: { seat, address, since: configuration.index, head } };
}

function changesOf(
  ledger: Ledger,
  after: number,
): Pick<StrongLogUpdate, 'changes' | 'roster' | 'decisions'> {
  const changes: StrongChange[] = [];
  const roster: RosterEntry[] = [];
  const decisions: DecidedEntry[] = [];
  const byRecoveryKey = ledger.state.successions.filter(({ chosen }) => chosen);
  for (const { index, request, author, timeMs, hlc, outcome } of ledger.effects(after)) {
    const group = byRecoveryKey.find((one) => one.index === index)?.group;
    if (group !== undefined)
      decisions.push({
        index,
        request: group,
        author: null,
        hlc: hlcFromMs(timeMs),
        timeMs,
        records: [],
      });
    if (outcome.outcome !== 'accepted' || request === null) continue;
    if (hlc === null || author === null) continue;
    const records = rosterRecordsIn(outcome);
    if (records.length > 0) {
      roster.push({ index, records });
      const basis = basisIfReadable(ledger, index);
      decisions.push({ index, request, author, hlc, timeMs, records, basis });
    }
    const effects = outcome.effects.filter(isWorknodeEffect);
    if (effects.length === 0) continue;
    let basis: Basis | undefined;
    changes.push({
      index,
      request,
      author,
      hlc,
      timeMs,
      effects,
      // Read on demand, because it may need the entry from disk, and views of the past don't use it.
      get basis(): Basis {
        return (basis ??= basisIfReadable(ledger, index));
      },
    });
  }
  return { changes, ...nonEmpty({ roster, decisions }) };
}

/** An entry whose record is damaged still has its outcome, and must not keep the index from being built. */
function basisIfReadable(ledger: Ledger, index: number): Basis {
  return nullIfThrows(isLedgerDamage, () => ledger.basisOf(index)) ?? new Map();
}
