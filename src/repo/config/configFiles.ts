/**
 * The repository's small files: `format`, `config` (workspace, remotes, settings) and `place` (the
 * log that this copy writes). They are JSON, because people read them, and each is replaced as a
 * whole. `trustedCommands.ts` decides whether commands in them may run.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull, tryOr, WnError } from '../../core/errors.js';
import { fromHex, toHex, utf8 } from '../../core/bytes.js';
import { decodeCap, encodeCap, type SignedCap } from '../../caps/cap.js';
import { wn } from '../../core/hints/commandLine.js';
import type { DeviceId, Epoch, NodeId, WorkspaceId } from '../../core/model/ids.js';
import { NEWEST_FORMAT } from '../../core/model/op.js';
import { say } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import {
  readConfigBytes,
  readSpareConfig,
  writeSpareConfig,
  type ConfigSource,
} from './spareConfig.js';
import { parseJson } from '../../core/encoding/json.js';
import { decodeStrictly } from '../../core/text/encodings.js';

export const REPOSITORY_FORMAT_LINE = 'wn repository 1\n';

/** The lines that may follow in the file `format`, in their order. A program refuses those that it doesn't know. */
const FORMAT_MARKS = {
  /** The copy has stored a chunk in a form. */
  forms: 'packs chunks\n',
  /** The copy has `receive.tag`. */
  follows: 'follows a tag\n',
  /** The copy has `receive.only`. */
  chosen: 'has chosen folders\n',
} as const;
const FORMAT_PATTERN = new RegExp(
  `^wn repository (\\d{1,9})\n${Object.values(FORMAT_MARKS)
    .map((line) => `(?:${line})?`)
    .join('')}$`,
);

export interface Remote {
  readonly name: string;
  readonly url: string;
  readonly servePath?: string;
  /** Set for an anchor or a ticket's address that wn has added. A sync needs only one of these. */
  readonly learned?: true;
  /** Set if `wn anchors add` ran in this copy. Scripts expect exit 3 if several such remotes fail. */
  readonly addedHere?: true;
  /** The address in the ledger of the deciding storage, if this remote was last seen to be a second address of it. */
  readonly sameAs?: string;
}

export interface Config {
  readonly workspace: WorkspaceId;
  readonly name: string;
  readonly device: DeviceId;
  readonly remotes: readonly Remote[];
  readonly settings: Readonly<Record<string, string | number | boolean>>;
  /**
   * A stored config may lack it. Such a copy keeps its low limit for
   * new files, because a file that the limit has kept out so far may be a private dump. A stored
   * setting wouldn't do: it would count as the user's own limit, and lower that of `wn up`. If an older
   * version rewrites the file, the mark is lost, and the copy has the low limit.
   */
  readonly takesLargeFiles?: true | undefined;
  /**
   * The place mark of the folder in which the user configured commands to run, such as
   * `core.sshCommand`; see `trustedCommands.ts`.
   */
  readonly commandsMark?: string;
  /** The device mark of that folder. */
  readonly commandsDeviceMark?: string;
  /** Old versions of large files that were committed up to this time may be at remotes only. */
  readonly oldVersionsUpToMs?: number;
  /** Set by `wn pull --old-versions`. Syncs then skip no old version. */
  readonly keepsOldVersions?: true;
  /** The paths of `receive.without` when the files were last updated, with the folders then there. */
  readonly omittedFolders?: readonly {
    readonly path: string;
    readonly node: NodeId | null;
    /** For a missing folder with accents. Earlier versions took only the exact name. */
    readonly byKey?: true;
  }[];
  /** The paths of `receive.only` when the files were last updated. */
  readonly chosenFolders?: readonly string[];
  /**
   * The addresses of the group's anchors when `remotes` was last adjusted to them, and of the user's
   * own remotes that have decided as storages since.
   */
  readonly knownAnchors?: readonly string[];
  /** The addresses of the anchors that left `remotes` last, newest first. */
  readonly formerAnchors?: readonly string[];
}

/** The log that this copy writes, and the mark of the location that it belongs to. */
export interface CopyIdentity {
  readonly epoch: Epoch;
  readonly mark: string;
  /**
   * True once this copy has taken the founder's seat in the consensus group, which works only once.
   */
  readonly seated?: boolean;
  /** True if a clone may write to this log, too. The next commit begins another one. */
  readonly left?: boolean;
  /** Random digits that tell this copy from its clones, which have the same `mark`. */
  readonly clone?: string;
}

/** The version in the file `format`. Null if the file names none. */
export function repositoryFormat(storage: Storage): number | null {
  return versionInLine(formatText(storage));
}

function formatText(storage: Storage): string {
  return Buffer.from(storage.readSync('format', 0, 128) ?? []).toString('utf8');
}

/**
 * Locks earlier programs out of a copy that follows a tag, or lets them in again. They would write
 * the newest files there, which nobody has reviewed.
 */
export function markFollowing(storage: Storage, follows: boolean): Promise<void> {
  return setFormatMark(storage, FORMAT_MARKS.follows, follows);
}

/**
 * Locks earlier programs out of a copy with `receive.only`, or lets them in again. They would write the
 * changed files of other folders, and leave the unchanged ones missing for good.
 */
export function markChosenFolders(storage: Storage, config: Config): Promise<void> {
  return setFormatMark(storage, FORMAT_MARKS.chosen, hasChosenFolders(config));
}

function hasChosenFolders({ settings, chosenFolders }: Config): boolean {
  return Boolean(settings['receive.only'] || chosenFolders);
}

export function hasFormsMark(storage: Storage): boolean {
  return formatText(storage).includes(FORMAT_MARKS.forms);
}

/** Locks out 0.9.0, which can't read forms. Needs the writer lock, unless the mark is there. */
export function markForms(storage: Storage): Promise<void> {
  return setFormatMark(storage, FORMAT_MARKS.forms, true);
}

async function setFormatMark(storage: Storage, mark: string, isSet: boolean): Promise<void> {
  const text = formatText(storage);
  const version = versionInLine(text);
  if (version === null || text.includes(mark) === isSet) return;
  await writeFormat(storage, version, (line) => (line === mark ? isSet : text.includes(line)));
}

function writeFormat(
  storage: Storage,
  version: number,
  hasMark: (line: string) => boolean,
): Promise<void> {
  const marks = Object.values(FORMAT_MARKS).filter(hasMark);
  return storage.replace('format', utf8(`wn repository ${version}\n${marks.join('')}`));
}

/** A later version may add lines, but keeps the first. */
export function isFormatDamaged(storage: Storage): boolean {
  const exists = storage.readSync('format', 0, 1) !== null;
  return exists && !/^wn repository [1-9]\d*\n/.test(formatText(storage));
}

/** A new copy gets its format before its first log, so a kill can't leave this state. */
export async function isFormatLost(storage: Storage): Promise<boolean> {
  return (await storage.size('format')) === null && (await storage.list('logs')).length > 0;
}

export function isKnownFormatLine(line: string): boolean {
  const version = versionInLine(line) ?? 0;
  return version >= 1 && version <= NEWEST_FORMAT;
}

function versionInLine(line: string): number | null {
  const version = FORMAT_PATTERN.exec(line)?.[1];
  return version === undefined ? null : Number(version);
}

/**
 * Locks earlier programs out, which would take a move or a stand-in for damage. Call it before one
 * is stored.
 */
export async function raiseRepositoryFormat(storage: Storage, version: number): Promise<void> {
  if ((repositoryFormat(storage) ?? 0) >= version) return;
  const text = formatText(storage);
  await writeFormat(storage, version, (line) => text.includes(line));
}

/** Throws `no_repository` or `unknown_format`. */
export async function checkRepositoryFormat(storage: Storage): Promise<void> {
  const bytes = await storage.read('format');
  if (bytes === null) {
    throw new WnError('no_repository', 'the data folder here (.wn) holds no workspace', {
      hint: (await isFormatLost(storage))
        ? say`it has a history, but no file named format; run: ${wn('fsck', { repair: true })}`
        : say`move it away; then, to make one here: ${wn('init')}; to join one: ${wn('join', ['INVITATION'])}`,
    });
  }
  const line = Buffer.from(bytes).toString('utf8');
  if (isKnownFormatLine(line)) return;
  const version = versionInLine(line);
  const ifDamaged = isFormatDamaged(storage)
    ? say`; if the file is damaged: ${wn('fsck', { repair: true })}`
    : '';
  throw new WnError(
    'unknown_format',
    version === null
      ? 'the file format of this copy is not one that wn knows'
      : `this copy has format ${version}; this wn reads formats 1 to ${NEWEST_FORMAT}`,
    {
      safe: 'nothing was changed',
      hint: say`use the version of wn that wrote it, or a newer one${ifDamaged}`,
    },
  );
}

export async function readConfig(storage: Storage): Promise<Config> {
  const value = configValue(storage);
  const config = value && parseConfig(value);
  if (config !== null) return config;
  const otherwise =
    readSpareConfig(storage) === null
      ? 'restore it from a backup, or join the workspace again'
      : say`or go back to the last valid one: ${wn('fsck', { repair: true })}`;
  throw new WnError(
    'damage',
    value === null
      ? 'the file config of this copy is missing, or isn’t valid JSON'
      : `the config file of this copy is wrong: ${whyInvalidConfig(value)}`,
    { safe: 'nothing was changed', hint: say`correct .wn/config, ${otherwise}` },
  );
}

/** Null while the file is invalid, as it may be while somebody edits it. */
export function readConfigIfValid(storage: ConfigSource): Config | null {
  const value = orNull(() => configValue(storage));
  return value && parseConfig(value);
}

function configValue(storage: ConfigSource): object | null {
  const { bytes } = readConfigBytes(storage);
  const value = bytes && parseJson(decodeStrictly(bytes, '.wn/config', undefined, 'damage'));
  return typeof value === 'object' ? value : null;
}

/** Null for an invalid configuration. */
export function parseConfig(value: object): Config | null {
  if (whyInvalidConfig(value) !== null) return null;
  const { workspace, name, device, remotes, settings, commandsMark, oldVersionsUpToMs } =
    value as Config;
  const { knownAnchors, formerAnchors, omittedFolders, chosenFolders, commandsDeviceMark } =
    value as Config;
  return {
    ...{ workspace, name, device, remotes: remotes ?? [], settings: settings ?? {} },
    ...((value as Config).takesLargeFiles === true && { takesLargeFiles: true }),
    ...(commandsMark !== undefined && { commandsMark }),
    ...(typeof commandsDeviceMark === 'string' && { commandsDeviceMark }),
    ...(typeof oldVersionsUpToMs === 'number' && { oldVersionsUpToMs }),
    ...((value as Config).keepsOldVersions === true && { keepsOldVersions: true }),
    ...(Array.isArray(omittedFolders) && { omittedFolders }),
    ...(Array.isArray(chosenFolders) && { chosenFolders: chosenFolders.map(String) }),
    ...(Array.isArray(knownAnchors) && { knownAnchors: knownAnchors.map(String) }),
    ...(Array.isArray(formerAnchors) && { formerAnchors: formerAnchors.map(String) }),
  };
}

/**
 * Returns what makes the file unusable, or null. People edit it by hand. Settings are checked one
 * by one elsewhere.
 */
function whyInvalidConfig(value: object): string | null {
  const { workspace, name, device, remotes, settings } = value as Record<keyof Config, unknown>;
  if (!isId(workspace) || !isId(device)) return 'workspace and device are 64 hex digits each';
  if (typeof name !== 'string') return 'the workspace has no name';
  if (typeof (settings ?? {}) !== 'object') return 'settings is no object';
  if (Array.isArray(remotes ?? []) && ((remotes ?? []) as unknown[]).every(isRemote)) return null;
  return 'remotes is a list, and each of them has a name and a url';
}

function isId(value: unknown): boolean {
  return typeof value === 'string' && /^[0-9a-f]{64}$/.test(value);
}

function isRemote(value: unknown): boolean {
  const { name, url, servePath = '' } = (value ?? {}) as Record<keyof Remote, unknown>;
  return [name, url, servePath].every((each) => typeof each === 'string');
}

export async function writeConfig(storage: Storage, config: Config): Promise<void> {
  if (hasChosenFolders(config)) await markChosenFolders(storage, config);
  await writeConfigBytes(storage, utf8(`${JSON.stringify(config, null, 2)}\n`));
  await markChosenFolders(storage, config);
}

export async function writeConfigBytes(storage: Storage, bytes: Uint8Array): Promise<void> {
  await storage.replace('config', bytes);
  await writeSpareConfig(storage, bytes);
}

/** Null if this copy has no log yet, or if the file is damaged. The next commit then begins a log. */
export async function readCopyIdentity(storage: Storage): Promise<CopyIdentity | null> {
  if ((await storage.size('place')) === null) return null;
  const place = decodeCheckedJson(await storage.read('place')) as Partial<CopyIdentity> | null;
  const { epoch, mark, seated, left, clone } = place ?? {};
  if (typeof epoch !== 'string' || !/^[0-9a-f]{16}$/.test(epoch) || typeof mark !== 'string')
    return null;
  return { epoch, mark, ...(seated && { seated }), ...(left && { left }), ...(clone && { clone }) };
}

export async function writeCopyIdentity(storage: Storage, place: CopyIdentity): Promise<void> {
  await storage.replace('place', encodeCheckedJson(place));
}

export function removeCopyIdentity(storage: Storage): Promise<void> {
  return storage.remove('place');
}

/** The name and the capabilities with which a device joined. Its first commit publishes them. */
export interface JoinCredentials {
  readonly deviceName: string;
  /**
   * The capability chain, without the creator's root capability. The device's own capability comes
   * last.
   */
  readonly caps: readonly SignedCap[];
}

/** A damaged file counts as missing. If no commit has its rights yet, a new ticket brings them again. */
export async function readJoinCredentials(storage: Storage): Promise<JoinCredentials | null> {
  if ((await storage.size('joining')) === null) return null;
  const value = decodeCheckedJson(await storage.read('joining'));
  return tryOr(null, () => parseJoinCredentials(value as object));
}

export async function writeJoinCredentials(
  storage: Storage,
  joining: JoinCredentials,
): Promise<void> {
  await storage.replace('joining', utf8(`${JSON.stringify(joinCredentialsToJson(joining))}\n`));
}

export function removeJoinCredentials(storage: Storage): Promise<void> {
  return storage.remove('joining');
}

/** The JSON form of `JoinCredentials`. */
export interface JoinCredentialsJson {
  readonly deviceName: string;
  readonly caps: readonly (readonly [cap: string, sig: string])[];
}

export function joinCredentialsToJson({ deviceName, caps }: JoinCredentials): JoinCredentialsJson {
  const pairs = caps.map(
    ({ cap, sig }) => [toHex(encodeCap(cap)), toHex(sig ?? new Uint8Array())] as const,
  );
  return { deviceName, caps: pairs };
}

export function parseJoinCredentials(value: object): JoinCredentials {
  const { deviceName, caps } = value as JoinCredentialsJson;
  const carried = caps.map(([cap, sig]) => decodeCap(fromHex(cap), fromHex(sig)));
  return { deviceName, caps: carried.filter((cap) => cap.known) };
}
