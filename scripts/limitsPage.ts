/** Generates docs/reference/limits.md from the constants that the code applies. */
import { NAME_CHARS_MAX } from '../src/app/members/names.js';
import { LINKED_DEVICES_MAX } from '../src/app/up/links.js';
import { MEMBER_KEYS_MAX } from '../src/caps/roster/changes.js';
import { QUEUED_WAITERS_MAX } from '../src/consensus/driver/claimQueue.js';
import * as consensus from '../src/consensus/limits.js';
import * as core from '../src/core/limits.js';
import { TAG_NAME_CHARS_MAX } from '../src/core/text/tagName.js';
import { REWRITTEN_LINES_MIN } from '../src/crdt/diff/rewrite.js';
import { ROW_CLASHES_MAX } from '../src/crdt/merge/tables/mergeTable.js';
import * as engine from '../src/jobs/engine/limits.js';
import * as jobs from '../src/jobs/model/limits.js';
import { PLACES_PER_DEVICE_MAX } from '../src/sync/reports/store.js';
import { KEY_BYTES_MAX } from '../src/tree/fields/field.js';
import { STRONG_TEXT_BYTES_MAX } from '../src/tree/scan/readContent.js';
import { INCLUDED_FILES_MAX } from '../src/tree/scan/stignore.js';

export const CONSTANTS = {
  ...{ ...core, ...consensus, ...engine, ...jobs },
  ...{ NAME_CHARS_MAX, LINKED_DEVICES_MAX, MEMBER_KEYS_MAX, QUEUED_WAITERS_MAX, KEY_BYTES_MAX },
  ...{ TAG_NAME_CHARS_MAX, ROW_CLASHES_MAX, STRONG_TEXT_BYTES_MAX, INCLUDED_FILES_MAX },
  PLACES_PER_DEVICE_MAX,
  REWRITTEN_LINES_MIN,
};

type Constants = typeof CONSTANTS;
export type LimitName = {
  [Name in keyof Constants]: Constants[Name] extends number ? Name : never;
}[keyof Constants];

/** The constant, what it limits, and what happens above it if that isn't the section's rule. */
type Row = readonly [name: LimitName, what: string, above?: string];

interface Section {
  readonly title: string;
  readonly rule: string;
  readonly rows: readonly Row[];
}

const BY_LINES = 'merges by lines';

export const COMMIT_SECTIONS: readonly Section[] = [
  {
    title: 'Files and commits',
    rule: 'If a file is above a limit, `wn commit` names it, commits the other files, and exits with 3. Commands such as `wn new` and `wn set` refuse a change that is above a limit. The limit for the size of a new file doesn’t apply to those commands.',
    rows: [
      ['COMMIT_MESSAGE_BYTES_MAX', 'a message', 'nothing is committed'],
      [
        'NEW_FILE_BYTES_MAX',
        'a new file',
        '[a setting raises it](../guide/your-folder.md#large-files)',
      ],
      [
        'NEW_FILE_BYTES_MAX_IN_OLDER_COPY',
        'a new file in a copy that 0.7.0 or older has made, except for photos, videos and documents',
        'a setting raises it',
      ],
      ['NEW_FILE_BYTES_MAX_WHEN_UP', 'a new file under `wn up`', 'a setting raises it'],
      ['WORKDIR_FILE_BYTES_MAX', 'any file'],
      ['WORKNODES_MAX', 'files and folders'],
      ['TREE_DEPTH_MAX', 'names in a path'],
      ['NAME_BYTES_MAX', 'the name of a file'],
      ['LINK_TARGET_BYTES_MAX', 'the target of a link'],
      ['TAG_NAME_CHARS_MAX', 'the name of a tag'],
      ['REGISTER_BYTES_MAX', 'a field’s value, or an element of a set'],
      ['SET_ELEMENTS_MAX', 'elements of a set'],
      ['OP_GROUP_BYTES_TARGET', 'one change of a set'],
      ['KEY_BYTES_MAX', 'the name of a field', 'stays text'],
      ['VALUE_DEPTH_MAX', 'nesting of a value', 'stays text'],
    ],
  },
  {
    title: 'Rules',
    rule: 'If `wn.yaml` is above a limit, `wn` doesn’t commit it, and goes on using the last valid version. If an ignore file is above a limit, `wn` commits neither that file nor new files in its folder. If the front matter of a note is above a limit, `wn` warns you, and commits the front matter as ordinary text instead of fields.',
    rows: [
      ['YAML_CHARS_MAX', 'YAML in `wn.yaml` or front matter'],
      ['YAML_BRACKETS_MAX', 'pairs of brackets in YAML'],
      ['YAML_INDICATORS_MAX', 'keys in one line of YAML'],
      ['YAML_INDENT_MAX', 'spaces before a line of YAML'],
      ['IGNORE_PATTERNS_MAX', 'ignore patterns in a folder'],
      ['IGNORE_PATTERN_CHARS_MAX', 'a pattern'],
      ['IGNORE_GLOBSTARS_MAX', '`**` between slashes in a pattern'],
      ['INCLUDED_FILES_MAX', 'files of a `.stignore`, with its includes'],
    ],
  },
  {
    title: 'Strong commits',
    rule: 'A strong commit is accepted as a whole or not at all. So if it is above one of these limits, `wn` refuses the whole commit.',
    rows: [
      ['STRONG_REQUEST_BYTES_MAX', 'all texts and values'],
      ['STRONG_ACTIONS_MAX', 'writes; a changed field can take four'],
      ['STRONG_FIELDS_PER_NODE_MAX', 'strong fields of a file'],
      ['STRONG_TEXT_BYTES_MAX', 'a text', 'stored whole, without fields'],
    ],
  },
];

export const OTHER_SECTIONS: readonly Section[] = [
  {
    title: 'Merging',
    rule: 'Above one of these limits, `wn` merges the file in a simpler way, as the table says. That can cause more conflicts, but loses no version. If data merges by lines because of a limit, `wn conflicts` names the limit.',
    rows: [
      ['TEXT_BYTES_MAX', 'a text', 'doesn’t merge, as with `merge: whole`'],
      [
        'HANDWRITTEN_LINE_BYTES_MAX',
        'a line near the start, except in prose and notebooks',
        'counts as generated if such lines are most of the file; `merge: text` lets it merge',
      ],
      ['HANDWRITTEN_CODE_BYTES_MAX', 'new code or settings', 'counts as generated, too'],
      [
        'REWRITTEN_LINES_MIN',
        'lines that one commit replaces, if they are a quarter of the file or more',
        '[a whole version](merging.md#exports-and-notebooks), which can take the file’s full size on disk',
      ],
      ['DIFF_LINES_MAX', 'lines of a text', 'one conflict of the whole files'],
      ['DATA_CHARS_MAX', 'JSON', BY_LINES],
      ['DATA_VALUES_MAX', 'values in the changed parts of JSON', BY_LINES],
      ['DATA_YAML_CHARS_MAX', 'YAML or TOML', BY_LINES],
      ['DATA_YAML_VALUES_MAX', 'values in YAML or TOML', BY_LINES],
      ['DATA_TOML_TOKEN_CHARS_MAX', 'a string in TOML', BY_LINES],
      ['DATA_DEPTH_MAX', 'nesting of data', BY_LINES],
      ['ROW_CLASHES_MAX', 'conflicting rows of a table', 'one conflict'],
    ],
  },
  {
    title: 'Input',
    rule: 'Larger input is refused.',
    rows: [
      ['STDIN_BYTES_MAX', 'standard input'],
      ['BATCH_LINE_BYTES_MAX', 'a line of `wn batch`'],
      ['QUERY_BYTES_MAX', 'a query'],
      ['QUERY_DEPTH_MAX', 'nesting of a query'],
      ['SETTING_CHARS_MAX', 'a setting'],
      ['TASK_EXPORT_BYTES_MAX', 'a list of tasks to import'],
      ['BOARD_BODY_BYTES_MAX', 'an edit on the board'],
      ['CRON_LINE_BYTES_MAX', 'the cron line of a schedule'],
      ['ANCHOR_CONFIG_BYTES_MAX', 'an anchor’s configuration'],
    ],
  },
  {
    title: 'Members and servers',
    rule: '`wn` refuses what is above a limit. You can change an anchor’s limits on connections in its configuration.',
    rows: [
      ['NAME_CHARS_MAX', 'the name of a member'],
      ['MEMBER_KEYS_MAX', 'devices of a member'],
      ['DEVICE_LOGS_MAX', 'copies, ever, that commit with one device key'],
      ['PLACES_PER_DEVICE_MAX', 'servers, ever, that report with one device key'],
      ['CAP_DEPTH_MAX', 'capabilities in a chain'],
      ['CAP_FIELDS_MAX', 'fields that a right names'],
      ['TICKET_BYTES_MAX', 'a ticket'],
      ['TICKET_ADDRESSES_MAX', 'addresses in a ticket'],
      ['TICKET_ADDRESS_BYTES_MAX', 'each of them'],
      ['RECOVERY_FILE_BYTES_MAX', 'a file with a recovery key'],
      ['STRONG_MEMBERS_MAX', 'voters'],
      ['QUEUED_WAITERS_MAX', 'waiters for a claim', 'the others wait in no fixed order'],
      ['PENDING_COMMITS_MAX', 'pending commits of a device'],
      ['PENDING_BYTES_MAX', 'their size'],
      ['LINKED_DEVICES_MAX', 'devices linked to one `wn up`'],
      [
        'LAN_PEERS_MAX',
        'devices that a search of the local network uses',
        'the others are counted',
      ],
      ['CONNECTIONS_DEFAULT', 'connections of an anchor'],
      ['ANCHOR_DEVICES_MAX', 'devices that an anchor’s configuration lists'],
      ['RELAY_CONNECTIONS_MAX', 'connections of a relay'],
      ['RELAY_PER_ADDRESS_MAX', 'those from one address'],
      ['MAILBOX_BYTES_MAX', 'a mailbox at a relay'],
      ['MAILBOX_ITEMS_MAX', 'its items'],
      ['MAILBOXES_BYTES_MAX', 'all mailboxes of a relay'],
      ['MAILBOX_BYTES_PER_ADDRESS_PER_DAY', 'mail from one address in a day'],
    ],
  },
  {
    title: 'Jobs',
    rule: '`wn job submit` refuses a job that is above a limit. If a running script passes a limit, that step of the script fails. The result of each step stays in the history for good, so let a script write large data to files instead.',
    rows: [
      ['JOB_PACKED_PROGRAM_BYTES_MAX', 'a script with its imports, compressed'],
      ['JOB_SOURCE_BYTES_MAX', 'the same, uncompressed'],
      ['JOB_SOURCE_FILES_MAX', 'its files'],
      ['SCRIPT_MEMORY_BYTES_MAX', 'its memory'],
      ['SCRIPT_STACK_BYTES_MAX', 'its stack'],
      ['JOB_STEPS_MAX', 'steps in an attempt'],
      ['SCRIPT_PENDING_STEPS_MAX', 'open steps'],
      ['JOB_STEP_CHARS_MAX', 'a step with its result; its arguments may take half'],
      ['JOB_QUERIES_CHARS_MAX', 'the queries that a script waits for'],
      ['JOB_HTTP_RESPONSE_BYTES_MAX', 'an HTTP answer'],
      ['JOB_REDIRECTS_MAX', 'its redirects'],
      ['JOB_RESULT_CHARS_MAX', 'a script’s result'],
      ['JOB_STEP_OUTPUT_CHARS_MAX', 'the output that `job.run` returns', 'its end is kept'],
      ['JOB_MESSAGE_CHARS_MAX', 'a question, or the reason of a failure', 'its start is kept'],
      ['JOB_OUTPUT_HEAD_MAX', 'characters kept from the start of a job’s output'],
      ['JOB_OUTPUT_TAIL_MAX', 'characters kept from its end'],
      [
        'JOB_FAILED_OUTPUT_BYTES_MAX',
        'the changed output files of a failed job',
        'the smallest are kept',
      ],
      ['JOB_FAILED_OUTPUT_FILES_MAX', 'their number', 'the smallest are kept'],
      [
        'JOB_RECORDED_BYTES_MAX',
        'the uncommitted output files of a successful job',
        'the job fails',
      ],
      ['JOB_RECORDED_FILES_MAX', 'their number, with links', 'the job fails'],
      ['JOB_MODULE_BYTES_MAX', 'a WebAssembly module'],
      ['MODULE_MEMORY_PAGES_MAX', 'its memory, in pages of 64 KiB'],
      ['MODULE_FILES_MAX', 'its input files; its output files'],
      ['MODULE_FILES_BYTES_MAX', 'their size'],
      ['MODULE_WRITTEN_BYTES_MAX', 'all that it writes while it runs', '`ENOSPC`'],
    ],
  },
];

const UNITS = [
  [10 ** 9, 'GB'],
  [10 ** 6, 'MB'],
  [2 ** 30, 'GiB'],
  [2 ** 20, 'MiB'],
  [2 ** 10, 'KiB'],
] as const;

/** The constant's name has its unit. */
function amountOf(name: LimitName): string {
  const value = CONSTANTS[name];
  const count = value.toLocaleString('en-US');
  if (name.includes('_CHARS')) return `${count} characters`;
  if (!name.includes('_BYTES')) return count;
  const unit = UNITS.find(([size]) => value % size === 0);
  return unit === undefined ? `${count} bytes` : `${value / unit[0]} ${unit[1]}`;
}

function sectionText({ title, rule, rows }: Section): string {
  const hasNotes = rows.some(([, , above]) => above !== undefined);
  const lines = [
    ['what', 'at most', 'above that'],
    ['---', '---', '---'],
    ...rows.map(([name, what, above = '']) => [what, amountOf(name), above]),
  ].map((cells) => `| ${cells.slice(0, hasNotes ? 3 : 2).join(' | ')} |`);
  return `## ${title}\n\n${rule}\n\n${lines.join('\n')}\n`;
}

export function limitsPage(): string {
  return `<!-- Generated by npm run gen. -->

# Limits

This page lists the limits of size, count and nesting. The size of a field's value includes a few bytes for its type and length. [The format](../design/format.md) and [the sync protocol](../design/sync-protocol.md) have further limits, but you won't meet those, because \`wn\` splits its data to fit them.

${[...COMMIT_SECTIONS, ...OTHER_SECTIONS].map(sectionText).join('\n')}`;
}
