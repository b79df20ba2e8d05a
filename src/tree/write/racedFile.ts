/**
 * Computes the state of a file whose uncommitted edit has lost a race, from three versions: the one
 * that the tree state names, the one on disk, and the group's. Only reads.
 */
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { utf8 } from '../../core/bytes.js';
import {
  BYTES_AS_CHARACTERS,
  decodeWith,
  encodeWith,
  encodingOf,
} from '../../core/text/encodings.js';
import { decodeText, encodeText, mergeEolAndBom } from '../../core/text/textForm.js';
import { conflictUnitOf } from '../../crdt/merge/cautious/programFiles.js';
import { pathKey } from '../../crdt/registry.js';
import { sameHeads } from '../../crdt/text/op.js';
import { equalFieldsOrUnset } from '../fields/field.js';
import type { Schema } from '../fields/schema.js';
import { unpackBase, type TreeEntry } from '../snapshot/entry.js';
import { baseOfEntry } from '../text/editedBase.js';
import type { FileBytes } from '../text/fileBytes.js';
import { mergeBytes } from '../text/mergeBytes.js';
import { textToCommit } from '../text/parseFile.js';
import { plainTextOf } from '../text/plainText.js';
import {
  fieldShown,
  fileHash,
  lastTextOnDisk,
  renderDocumentAtPath,
  textHeadsOf,
  withCurrentFieldTypes,
  type RenderedFile,
} from '../text/renderFile.js';
import { changeSamePlace } from '../text/samePlace.js';
import { acceptedStrongText, type StrongSentFiles } from '../text/strongSentFiles.js';
import { bytesBefore } from './mergeWholeContent.js';
import type { WritePlanInput } from './plan.js';
import { rendersToRecordedHash } from './upToDate.js';
import {
  advanceRace,
  isOpen,
  startOfRace,
  type RaceRules,
  type TextRace,
} from '../race/mergeRace.js';
import { readRaceNote, type RaceNote } from '../race/raceNotes.js';
import { replacePlaces } from '../race/textPlaces.js';
import { supportsFields } from '../text/renderFields.js';

export interface RaceInput extends Pick<WritePlanInput, 'replica' | 'dir' | 'schema'> {
  readonly sent: StrongSentFiles;
}

export interface RaceVersions {
  readonly known: TreeEntry;
  readonly mine: Pick<FileBytes, 'hash' | 'bytes'>;
  readonly theirs: RenderedFile;
  /** Set if `mine` is an edit of an older version than the one that the tree state names. */
  readonly olderBase?: Uint8Array | null;
}

export interface RacedFile {
  readonly note: RaceNote;
  /** False if this is the first look at the race. */
  readonly isNoted: boolean;
  readonly isDisputed: boolean;
  /** Turns a text of the race into the file's bytes. */
  readonly encode: (text: string) => Uint8Array;
}

/** Null if the group's version is the one that the edit began from. */
export function racedFile(input: RaceInput, versions: RaceVersions): RacedFile | null {
  const { replica, schema } = input;
  const { known, mine, theirs, olderBase } = versions;
  const recorded = originOf(input, known);
  const origin = recorded === null ? known.hash : fileHash(recorded);
  const stored = olderBase === undefined ? readRaceNote(replica.ports.storage, known.node) : null;
  const before = stored?.origin === origin ? stored : null;
  if (before === null && olderBase === undefined && origin === theirs.hash) return null;
  const base = olderBase === undefined ? recorded : olderBase;
  const isWhole = typeof before?.race === 'string';
  const files = isWhole || base === null ? null : { base, mine: mine.bytes, theirs: theirs.read() };
  const texts = files && decodeVersions(known.path, schema, files);
  const hashes = { origin, mine: mine.hash, theirs: theirs.hash };
  const isNoted = before !== null;
  const rules = raceRulesOf(input, known);
  if (texts === null) {
    const isFree = !isNoted && olderBase === undefined && needsNoDecision(input, versions, base);
    const race = isFree ? 'decided' : stateOfWhole(before, hashes);
    return { note: { ...hashes, race }, isNoted, isDisputed: race !== 'decided', encode: utf8 };
  }
  const last = before?.race as TextRace | undefined;
  const edited = before === null || before.mine === mine.hash ? null : texts.mine;
  // Whoever applies an old change doesn't race with those who have made the same one since.
  const rivals = olderBase === undefined ? rules : { ...rules, decidedBy: () => null };
  const start = last ?? startOfRace(texts.base, texts.mine);
  const race = advanceRace(rivals, start, edited, texts.theirs);
  const isDisputed = [...race.places, ...race.fields].some(isOpen);
  return { note: { ...hashes, race }, isNoted, isDisputed, encode: texts.encode };
}

/**
 * The bytes that the file should have now, and its note after that. Null if it stays as it is: a mix
 * of two versions of code or settings may not work, so it waits for the last decision.
 */
export function mergedContent(
  { schema }: Pick<RaceInput, 'schema'>,
  path: string,
  { note, isDisputed, encode }: RacedFile,
  mayWait = true,
): { readonly bytes: Uint8Array; readonly note: RaceNote } | null {
  const { race } = note;
  if (typeof race === 'string') return null;
  const texts = { base: race.base, earlier: race.theirs, later: race.text };
  const isOneVersion = (): boolean =>
    schema.mergesByLines(path) || (!schema.isLog(path) && conflictUnitOf(path, texts) === 'file');
  if (mayWait && isDisputed && !supportsFields(path) && isOneVersion()) return null;
  const chosen = replacePlaces(race.text, race.places);
  const bytes = encode(chosen.text);
  return { bytes, note: { ...note, mine: fileHash(bytes), race: { ...race, ...chosen } } };
}

export function raceRulesOf(
  { replica, schema }: Pick<RaceInput, 'replica' | 'schema'>,
  { node, path }: Pick<TreeEntry, 'node' | 'path'>,
): RaceRules {
  const decidedBy = (name?: string): 'others' | 'self' | null => {
    const field = pathKey(name === undefined ? BODY_FIELD_PATH : [name]);
    const write = replica.view.record(node).strong?.fields.get(field);
    if (write?.released !== null) return null;
    return write.author === replica.device ? 'self' : 'others';
  };
  return { path, schema, types: withCurrentFieldTypes(replica, node, schema), decidedBy };
}

/** The file that the edit began from: the recorded version, with what the group has accepted of it. */
export function originOf({ replica, sent }: RaceInput, known: TreeEntry): Uint8Array | null {
  const { node, path } = known;
  const named = baseOfEntry(replica, known);
  if (named === null) return bytesBefore(replica, known);
  const accepted = acceptedStrongText(replica, sent, known);
  // After `mergeEdits`, the entry may have the newest text with older fields, and no hash for that.
  // A decision that repeats this text gives it other heads.
  const isNewest = (): boolean =>
    sameHeads(named.heads, textHeadsOf(replica, node)) || rendersToRecordedHash(replica, known);
  const text =
    accepted?.text ??
    lastTextOnDisk(replica, known, named) ??
    (isNewest() ? replica.view.text(node) : null);
  if (text === null) return null;
  const { form, fields: seen } = accepted?.base ?? named;
  const fields = new Map(seen);
  for (const { entry, after } of sent.get(node) ?? []) {
    for (const [name, field] of entry.base === null ? [] : unpackBase(entry.base).fields) {
      const write = replica.view.record(node).strong?.fields.get(pathKey([name]));
      const isOwn = write?.author === replica.device && write.index > after;
      if (isOwn && equalFieldsOrUnset(field, fieldShown(replica, node, name)))
        fields.set(name, field);
    }
  }
  return encodeText(renderDocumentAtPath(text, path, fields).text, form);
}

function stateOfWhole(before: RaceNote | null, now: Omit<RaceNote, 'race'>) {
  if (typeof before?.race !== 'string' || before.theirs !== now.theirs) return 'unseen';
  return before.race === 'shown' && before.mine !== now.mine ? 'decided' : before.race;
}

/** True for the user's own decision, and for texts in several encodings that merge all the same. */
function needsNoDecision(
  input: RaceInput,
  { known, mine, theirs }: RaceVersions,
  base: Uint8Array | null,
): boolean {
  if (mine.hash === theirs.hash) return raceRulesOf(input, known).decidedBy() !== 'others';
  const [earlier, later] = [base && mine.bytes && theirs.read(), mine.bytes];
  if (base === null || earlier === null || later === null) return false;
  if (mergeBytes(known.path, input.schema, { base, earlier, later }) === null) return false;
  const [was, one, other] = [base, earlier, later].map((bytes) => plainTextOf(bytes) ?? '');
  return !changeSamePlace(was!, one!, other!);
}

/** Null unless all versions are texts that merge, and have one encoding. */
function decodeVersions(
  path: string,
  schema: Schema,
  { base, mine, theirs }: { base: Uint8Array; mine: Uint8Array | null; theirs: Uint8Array | null },
) {
  if (mine === null || theirs === null) return null;
  const merges = (later: Uint8Array): boolean =>
    schema.isLog(path) || mergeBytes(path, schema, { base, earlier: base, later }) !== null;
  const encodings = new Set([base, mine, theirs].map(encodingOf));
  encodings.delete('ascii');
  const [encoding = 'utf-8'] = encodings;
  if (encoding === null || encodings.size > 1 || !merges(mine) || !merges(theirs)) return null;
  const label = encoding === 'legacy' ? BYTES_AS_CHARACTERS : encoding;
  const [was, own, other] = [base, mine, theirs].map((bytes) =>
    decodeText(utf8(decodeWith(encodingOf(bytes) === 'ascii' ? 'ascii' : label, bytes) ?? '\0')),
  );
  if (!was?.ok || !own?.ok || !other?.ok) return null;
  const { eol, bom } = mergeEolAndBom(was, own, other);
  const form = { eol, bom: bom || encoding.startsWith('utf-16') };
  const encode = (text: string): Uint8Array => {
    const bytes = encodeText(text, form);
    return encodeWith(label, Buffer.from(bytes).toString('utf8')) ?? bytes;
  };
  const opened = renderDocumentAtPath(was.text, path, new Map());
  return { base: was.text, mine: textToCommit(path, opened, own.text), theirs: other.text, encode };
}
