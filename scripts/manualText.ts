/**
 * The parts of the manual that don't come from command classes: exit codes, environment and
 * revisions.
 */

export const TAGLINE = 'keeps a folder of plain files in sync across machines';

export const INTRODUCTION = [
  'wn records the changes in a folder as signed commits, exchanges them with other devices, and ' +
    'merges them. It needs no server.',
  'wn finds the workspace in the current folder or in one above it. Paths are relative to the ' +
    'current folder. Results go to standard output, notices and progress to standard error.',
  'At a terminal, wn shows devices by their names instead of their keys, writes times as “2 min ago”, and fits its lines ' +
    'to the window. --verbose adds keys, exact times and other details. Output to a pipe always has those details.',
];

export const JSON_CONTRACT = [
  'With --json, every command prints exactly one JSON document on standard output: ' +
    '{"ok":true,"result":…} or {"ok":false,"error":{"code","message","hint"?}}. This includes usage ' +
    'errors. If a command partly failed, the document has both the error and the result. Lists are ' +
    '{items, total, next}, and complete unless you give --limit.',
  'Commands that keep running print one such document per line. Servers (wn serve, relay, anchor) ' +
    'first print {"ready":true,"address":…} when they listen.',
  'With --get KEY, a command prints only one value of its result, such as fields.status or ' +
    'items.0.path. It prints a text without quotes, null as an empty line, and anything else as JSON. ' +
    'Errors go to standard error. If the result has no such key, wn exits with 1. If the command has ' +
    'changed something by then, wn exits with 3 instead.',
];

export const EXIT_CODES: readonly (readonly [code: number, meaning: string])[] = [
  [0, 'success'],
  [1, 'failure'],
  [2, 'usage: wrong flag, argument or command'],
  [
    3,
    'partial success: some remotes or paths failed, wn held something back, or the copy isn’t whole',
  ],
  [4, 'condition not met: nothing is ready, a wait timed out, or a requested check failed'],
  [10, 'no workspace here'],
  [11, 'busy: another process held a lock for too long'],
  [12, 'denied: this device lacks the right'],
  [13, 'no quorum, or the outcome is unknown'],
  [14, 'conflict: a strong commit was refused, or the claim is lost'],
  [15, 'a remote is unreachable or refused'],
  [16, 'damaged data'],
  [130, 'interrupted'],
];

export const ENVIRONMENT: readonly (readonly [name: string, meaning: string])[] = [
  [
    'WN_HOME',
    'Folder of the device’s keys and settings. Default: $XDG_CONFIG_HOME/wn, or ~/.config/wn.',
  ],
  ['WN_DIR', 'Folder of the workspace, or its .wn. Default: found from the current folder.'],
  [
    'WN_SSH_COMMAND',
    'Program that reaches ssh:// remotes, split into words as in a shell. On Windows, backslashes are kept.',
  ],
  [
    'WN_UNPACK_DIR',
    'Folder that the standalone file unpacks itself into. Default: ~/.cache, or else /tmp.',
  ],
  ['WN_DHT', 'HOST:PORT of a wn relay --dht, which wn then uses instead of the public DHT.'],
  ['WN_SKIP_CHECK', 'With 1, a commit skips the check of the setting hooks.check.'],
  ['WN_TOKEN', 'Fencing token of a claim, instead of --token.'],
  [
    'WN_CLAIM',
    'Set by wn beside WN_TOKEN: the token’s workspace. Other workspaces ignore the token.',
  ],
  [
    'WN_RELEASED_N',
    'Set by wn claim --ticket, so that its command can release the claim. N is the token.',
  ],
  ['WN_RUNNER', 'Name of a job with --ticket, instead of --as. wn claim sets it for its command.'],
  [
    'WN_JOB_FILES',
    'With own, a worker doesn’t fetch the files of other jobs before it starts a command.',
  ],
  [
    'WN_ONLY_WRITER',
    'With 1, wn writes on network drives, as with the setting disk.onlyWriter. No other machine may run wn there.',
  ],
  [
    'WN_PASSPHRASE_COMMAND',
    'Shell command that prints the passphrase of the device’s key, instead of the setting key.passphraseCommand.',
  ],
  ['WN_PASSPHRASE_FILE', 'File with that passphrase.'],
  [
    'WN_EDITOR, EDITOR',
    'Editor for the message of wn commit. GIT_EDITOR and VISUAL also count. Default: vi.',
  ],
  [
    'WN_PAGER, PAGER',
    'Program or pipeline that shows long text on a terminal. Default: less -FRX.',
  ],
  [
    'WN_KEEP_WARM',
    'Overrides the setting core.keepWarm. With 0, the command neither uses nor starts the warm process.',
  ],
  [
    'WN_LOG',
    'With debug, wn prints each connection, exchange, decision and retry, and the stack of an internal error.',
  ],
  ['NO_COLOR', 'Any text turns colours off.'],
  ['CI', 'With any value but false or 0, wn never asks a question.'],
];

export const REVISIONS =
  'A REV names the files at one moment. It can be a tag, the beginning of a commit’s id, HEAD for the ' +
  'newest commit, or @ for now. REV~2 goes two commits back, @~3 goes three of your own commits back, ' +
  'and TAG@{1} is what the tag named before. A remote’s name means what that remote had at your last ' +
  'sync. You can also give a time, such as "2026-11-20 10:00", "2h ago" or "tuesday 12:00". ' +
  'A time is local, unless it has a zone, as 2026-11-20T10:00Z has. Scripts can also give the exact ' +
  'stamp that JSON results have as hlc. A DURATION is a number with a unit, such as 500ms, 5s, 15m, 8h or 7d.';
