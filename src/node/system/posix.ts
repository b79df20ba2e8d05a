/** The common rules of Linux and macOS. They also serve for other systems, such as FreeBSD. */
import { readFileSync } from 'node:fs';
import { tryOr } from '../../core/errors.js';
import { splitWords } from '../../core/text/shellWords.js';
import { guardCommand, STATE_BY_PS } from './guardScript.js';
import type { FileRules, OperatingSystem, ProgramRules } from './operatingSystem.js';

/**
 * The pause grows to a minute while the command fails at once. The loop also ends if somebody has
 * stopped the command with SIGINT or SIGTERM, or has deleted the device's folder.
 */
const RESTART_LOOP = `pause=1
until began=$(date +%s); "$@"; do
  case $? in 130|143) exit;; esac
  [ $(($(date +%s) - began)) -lt 10 ] || pause=1
  sleep $pause
  [ $pause -gt 60 ] || pause=$((pause * 2))
  [ -d "$WN_HOME" ] || exit
done`;

const MARKUP: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
};

/** The answers for a system that offers no way to find out. Linux and macOS replace some. */
export const BASIC_FILE_RULES = {
  usersOfGroup: () => null,
  canSyncDisk: () => false,
  syncDisk: () => Promise.resolve(false),
  shareBlocks: () => false,
  isOpen: () => false,
  openForWriting: () => [],
  findsWriters: false,
  usedPathsBelow: () => [],
  isWritingDatabase: () => false,
  renumbersFatFiles: false,
  inventsInodes: () => false,
  reportsChanges: () => false,
  givesCtimeAsBirthTime: () => false,
  mountPointsBelow: () => null,
  blockBytes: (_, { bsize }) => bsize,
} satisfies Partial<FileRules>;

export const BASIC_PROGRAM_RULES = {
  showsRights: false,
  needsConsent: false,
  hasLiveProcess: () => true,
  isRunning: () => null,
  groupMembersWith: () => [],
  isBackgroundJob: () => false,
  terminalSessionOf: () => null,
  watchCallers: () => null,
} satisfies Partial<ProgramRules>;

export const POSIX: OperatingSystem = {
  files: {
    ...BASIC_FILE_RULES,
    hasModes: true,
    hasDriveLetters: false,
    syncsFolders: true,
    replacesOpenFiles: true,
    swapsFiles: true,
    truncatesAppendedFiles: true,
    watchesTrees: false,
    networkFileSystem: () => null,
    keepsModes: () => 'likely',
    errorNames: { 69: 'EDQUOT', 70: 'ESTALE' },
    whyNoSocket: (path) => whyTooLongForSocket(path, 103),
  },
  machine: {
    id: () =>
      readFirstLine('/etc/machine-id') ??
      readFirstLine('/var/lib/dbus/machine-id') ??
      readFirstLine('/etc/hostid'),
    bootId: () => readFirstLine('/proc/sys/kernel/random/boot_id'),
    plugId: () => null,
  },
  programs: {
    ...BASIC_PROGRAM_RULES,
    hasProcessGroups: true,
    sharesSshLogins: true,
    pipeFolder: null,
    neededVariables: [],
    homeVariable: 'HOME',
    browserCommand: ['xdg-open'],
    schedulers: ['cron', 'systemd'],
    serviceManager: 'systemd',
    restartCommand: ['/bin/sh', '-c', RESTART_LOOP, 'wn-restart'],
    // notify-send expands backslashes in the text, and the desktop reads it as markup.
    notification: (title, text) => ({
      words: [
        'notify-send',
        '--app-name=wn',
        '--',
        title,
        text.replace(/[\\&<>]/g, (mark) => MARKUP[mark] ?? mark),
      ],
    }),
    splitCommand: (line) => splitWords(line),
    launch: (file, args) => ({ file, args }),
    shellVariable: (text) => text,
    signal: (pid, signal) => void process.kill(pid, signal),
    terminalFiles: { input: '/dev/tty', output: '/dev/tty' },
    guardCommand: (pid, file) => guardCommand(STATE_BY_PS, pid, file),
    // bash and zsh set this variable to the program that they start.
    isUnderNohup: () => process.env['_']?.endsWith('/nohup') === true,
    watchdogCommand: [
      '/bin/sh',
      '-c',
      'while read -r line; do pids=$line; done; for pid in $pids; do kill -KILL "$pid"; done',
    ],
  },
};

/** For a longer path, Node.js says only EINVAL. */
export function whyTooLongForSocket(path: string, bytesMax: number): string | null {
  return Buffer.byteLength(path) > bytesMax ? `its path has more than ${bytesMax} bytes` : null;
}

/** Empty if the file is missing or can't be read. */
export function readSystemFile(file: string): string {
  return tryOr('', () => readFileSync(file, 'utf8'));
}

/** Null on systems without that file. */
export function readFirstLine(file: string): string | null {
  const line = readSystemFile(file).split('\n', 1)[0]?.trim() ?? '';
  return line === '' || line === 'uninitialized' ? null : line;
}

/** The mount that holds `path`. Of two at one point, the later hides the earlier. */
export function mountAt<Mount extends { readonly point: string }>(
  path: string,
  mounts: readonly Mount[],
): Mount | undefined {
  return mounts
    .filter(({ point }) => point !== '' && `${path}/`.startsWith(point.replace(/\/?$/, '/')))
    .sort((a, b) => a.point.length - b.point.length)
    .at(-1);
}
