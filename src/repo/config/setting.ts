/**
 * The settings for `wn config`: their allowed values, defaults and parsers. The repository's
 * `config` file holds most of them. An invalid value in there counts as not set.
 */
import { WnError } from '../../core/errors.js';
import {
  NEW_FILE_BYTES_MAX,
  NEW_FILE_BYTES_MAX_IN_OLDER_COPY,
  SETTING_CHARS_MAX,
  WORKDIR_FILE_BYTES_MAX,
} from '../../core/limits.js';
import { ABSOLUTE_PATH_START } from '../../core/text/absolutePaths.js';
import { parseSize } from '../../core/text/sizes.js';
import { isTagName } from '../../core/text/tagName.js';
import { folderListText, parseFolderList } from './folderList.js';

/** An SSH login stays open for this long after its last exchange by default. At most a day. */
const KEEP_WARM_SECONDS = 600;
const KEEP_WARM_SECONDS_MAX = 86_400;
const SSH_PERSIST_SECONDS = 30;
const SSH_PERSIST_SECONDS_MAX = 86_400;

export type SettingValue = string | number | boolean;

interface SettingSpec<Value extends SettingValue> {
  readonly default: Value;
  readonly description: string;
  /** Allowed values, as text for people. */
  readonly allowed: string;
  /** Null for an invalid value. */
  readonly parse: (text: string) => Value | null;
}

function spec<Value extends SettingValue>(
  fallback: Value,
  description: string,
  [allowed, parse]: readonly [allowed: string, parse: (text: string) => Value | null],
): SettingSpec<Value> {
  return { default: fallback, description, allowed, parse };
}

const boolean = [
  'true or false',
  (text: string) => (text === 'true' ? true : text === 'false' ? false : null),
] as const;

const text = [
  `text of at most ${SETTING_CHARS_MAX} characters`,
  (given: string) => (given !== '' && given.length <= SETTING_CHARS_MAX ? given : null),
] as const;

const size = [
  `a size such as 100MB, up to ${WORKDIR_FILE_BYTES_MAX} bytes`,
  (given: string) => {
    const bytes = parseSize(given);
    return bytes !== null && bytes <= WORKDIR_FILE_BYTES_MAX ? bytes : null;
  },
] as const;

/** At a lower rate, peers would take the pause between two messages for a lost connection. */
const BYTES_PER_SECOND_MIN = 20_000;

const rate = [
  'a size of at least 20KB, such as 500KB, or 0 for no limit',
  (given: string) => {
    const bytes = parseSize(given);
    return bytes === 0 || (bytes ?? 0) >= BYTES_PER_SECOND_MIN ? bytes : null;
  },
] as const;

const folders = [
  'paths from the top of the workspace, such as videos,photos/raw',
  (given: string) => {
    const list = parseFolderList(given);
    return list && folderListText(list);
  },
] as const;

function upTo(max: number, what: string): readonly [string, (text: string) => number | null] {
  return [
    `${what} up to ${max}`,
    (given) => (/^\d{1,16}$/.test(given) && Number(given) <= max ? Number(given) : null),
  ];
}

const HOOK_SECONDS_MAX = 86_400;

const timeLimit = [
  `a whole number of seconds from 1 to ${HOOK_SECONDS_MAX}`,
  (given: string) => upTo(HOOK_SECONDS_MAX, '')[1](given) || null,
] as const;

function oneOf<Value extends string>(
  ...values: readonly Value[]
): readonly [string, (text: string) => Value | null] {
  return [values.join(', '), (given) => values.find((value) => value === given) ?? null];
}

export const SETTINGS = {
  'commit.allowSecrets': spec(
    '',
    'Folders whose keys and passwords this copy commits, also under cron. Every member can read them.',
    [
      'paths from the top of the workspace, such as letsencrypt,ssl/private, or . for all',
      (given) => (given === '.' ? given : folders[1](given)),
    ],
  ),
  'commit.newFileBytesMax': spec(
    NEW_FILE_BYTES_MAX,
    'wn commit leaves out larger new files unless you add --force. An upgraded copy may have the default 1 MiB.',
    size,
  ),
  'commit.newMediaBytesMax': spec(
    NEW_FILE_BYTES_MAX,
    'The same limit for photos, PDFs, audio, video and office files.',
    size,
  ),
  'commit.privateBit': spec(
    true,
    'Commit whether a file or folder is closed to other accounts, as with mode 600 or 640.',
    boolean,
  ),
  'core.sshCommand': spec(
    'ssh',
    'Program that reaches ssh:// remotes, split into words. WN_SSH_COMMAND overrides it.',
    text,
  ),
  'core.keepWarm': spec(
    KEEP_WARM_SECONDS,
    'Idle seconds for which a background process keeps scans and connections; 0 turns it off. Unless set, it ends with your terminal.',
    upTo(KEEP_WARM_SECONDS_MAX, 'a whole number of seconds'),
  ),
  'core.sshPersist': spec(
    SSH_PERSIST_SECONDS,
    'Seconds for which an ssh login stays open after a command, or after core.keepWarm unless set lower than that.',
    upTo(SSH_PERSIST_SECONDS_MAX, 'a whole number of seconds'),
  ),
  'discovery.internet': spec(
    false,
    'Find devices through the public DHT, and open a port at the router. For all workspaces.',
    boolean,
  ),
  'discovery.lan': spec(
    false,
    'Find other members in the local network at each sync. wn up always does.',
    boolean,
  ),
  'discovery.relay': spec(
    '',
    'Relay for devices that wn up can’t reach directly. For all workspaces.',
    ['an address such as wn+relay://HOST:PORT', text[1]],
  ),
  'disk.onlyWriter': spec(
    '',
    'Folders on network drives where no other machine runs wn, so this one may write.',
    [
      'absolute paths of folders, such as /mnt/nas,/home',
      (given) => (ABSOLUTE_PATH_START.test(given) ? text[1](given) : null),
    ],
  ),
  'hooks.arrived': spec(
    '',
    'Shell command that runs after files have arrived. It reads their paths, ended by NUL.',
    text,
  ),
  'hooks.check': spec(
    '',
    'Shell command that refuses a commit, or a state to be published, by failing.',
    text,
  ),
  'hooks.scheduled': spec(
    '',
    'Shell command that gets each scheduled run’s exit code in WN_EXIT.',
    text,
  ),
  'hooks.timeout': spec(
    60,
    'Seconds after which wn stops a hook, which then has failed.',
    timeLimit,
  ),
  'key.passphraseCommand': spec(
    '',
    'Shell command that prints the passphrase of the device’s key. For all workspaces.',
    text,
  ),
  'links.outside': spec(
    'skip',
    'Whether this copy commits and writes links that lead out of the workspace.',
    oneOf('skip', 'keep'),
  ),
  'notify.desktop': spec(
    true,
    'Show conflicts and lasting problems of background syncs on the desktop.',
    boolean,
  ),
  'publish.link': spec(
    '',
    'Symlink that wn switches to a complete folder for each state that passes hooks.check.',
    ['a path outside of the workspace', text[1]],
  ),
  'receive.conflicts': spec(
    'take',
    'Whether code and settings with a conflict are written, or stay as they are until it is decided. ' +
      'The default is hold in a copy that may not write, and with hooks.arrived, publish.link or receive.localEdits aside.',
    oneOf('take', 'hold'),
  ),
  'receive.fileTime': spec(
    'auto',
    'Whether a received file gets the time of its last edit, or of its arrival, as make needs it. ' +
      'With auto, only notes, documents and photos get the time of their edit.',
    oneOf('auto', 'edit', 'arrival'),
  ),
  'receive.localEdits': spec(
    'keep',
    'Whether an uncommitted edit stays when a change or a release of its file arrives, or goes to .wn/aside.',
    oneOf('keep', 'aside'),
  ),
  'receive.materialise': spec(
    true,
    'When another device pushes here, update files that have no uncommitted edits.',
    boolean,
  ),
  'receive.only': spec(
    '',
    'The only folders that this copy writes, besides the files in the folders above them.',
    folders,
  ),
  'receive.tag': spec(
    '',
    'Show the files that this tag names, not the newest, and commit no files.',
    ['the name of a tag', (given) => (isTagName(given) ? given : null)],
  ),
  'receive.without': spec(
    '',
    'Folders that this copy doesn’t write, and whose large files it doesn’t fetch.',
    folders,
  ),
  'serve.enrol': spec(
    'ask',
    'Whether wn serve lets unknown devices in.',
    oneOf('ask', 'yes', 'no'),
  ),
  'up.allFiles': spec(
    false,
    'Autosaves take password databases, and any file up to 2 GB. wn up turns this on.',
    boolean,
  ),
  'up.bytesPerSecondMax': spec(
    0,
    'Limits the rate of wn up in each direction; 0 is no limit. For all workspaces.',
    rate,
  ),
} satisfies Readonly<Record<string, SettingSpec<SettingValue>>>;

export type SettingName = keyof typeof SETTINGS;

export type HookName = 'arrived' | 'check' | 'scheduled';

/** True for a setting that the device's home holds instead of the repository. */
export function isDeviceSetting(name: SettingName): boolean {
  return [
    'discovery.internet',
    'discovery.relay',
    'disk.onlyWriter',
    'key.passphraseCommand',
    'up.bytesPerSecondMax',
  ].includes(name);
}

/** The value of a setting, or its default. */
export function settingOf<Name extends SettingName>(
  config: {
    readonly settings: Readonly<Record<string, unknown>>;
    readonly takesLargeFiles?: true | undefined;
  },
  name: Name,
): (typeof SETTINGS)[Name]['default'] {
  const known: SettingSpec<SettingValue> = SETTINGS[name];
  const value = config.settings[name];
  const isPlain =
    typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';
  const parsed = isPlain ? known.parse(String(value)) : null;
  return parsed ?? defaultOf(config, name);
}

export function defaultOf<Name extends SettingName>(
  config: Parameters<typeof settingOf>[0],
  name: Name,
): (typeof SETTINGS)[Name]['default'] {
  // New copies take more, because half of the public folders that we tried have a file above 1 MiB.
  if (name === 'commit.newFileBytesMax' && config.takesLargeFiles !== true)
    return NEW_FILE_BYTES_MAX_IN_OLDER_COPY;
  return name === 'receive.conflicts' && runsPrograms(config) ? 'hold' : SETTINGS[name].default;
}

function runsPrograms(config: Parameters<typeof settingOf>[0]): boolean {
  return (
    settingOf(config, 'hooks.arrived') !== '' ||
    settingOf(config, 'publish.link') !== '' ||
    settingOf(config, 'receive.localEdits') === 'aside'
  );
}

/** False for a copy that follows a tag, because somebody has chosen the tagged files. */
export function holdsConflicts(config: Parameters<typeof settingOf>[0]): boolean {
  return settingOf(config, 'receive.conflicts') === 'hold' && followedTagName(config) === null;
}

/** Null unless the copy follows a tag. A mistyped name counts, or the copy would show the newest files. */
export function followedTagName({ settings }: Parameters<typeof settingOf>[0]): string | null {
  const name = settings['receive.tag'];
  return typeof name === 'string' && name !== '' ? name : null;
}

/** Throws `usage` for an unknown name. */
export function checkSettingName(name: string): SettingName {
  if (Object.hasOwn(SETTINGS, name)) return name as SettingName;
  throw new WnError('usage', `no such setting: ${name}`, {
    hint: `there are: ${Object.keys(SETTINGS).join(', ')}`,
  });
}

/** Throws `usage` with a hint about allowed values. */
export function parseSetting(name: SettingName, given: string): SettingValue {
  const known: SettingSpec<SettingValue> = SETTINGS[name];
  const value = known.parse(given);
  if (value !== null) return value;
  throw new WnError('usage', `${name} can’t be ${given}`, {
    safe: 'nothing was changed',
    hint: `it takes ${known.allowed}`,
  });
}
