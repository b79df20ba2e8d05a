/**
 * Crosses the limits of commits in `docs/reference/limits.md` with the ways to commit. At a limit,
 * the change arrives on a second device. Above it, the refusal names its cause, and the next commit syncs.
 */
import assert from 'node:assert/strict';
import {
  COMMIT_SECTIONS,
  CONSTANTS,
  OTHER_SECTIONS,
  type LimitName,
} from '../../scripts/limitsPage.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { runBatch } from '../../src/cli/batch.js';
import { openWorkspace } from '../../src/library/openWorkspace.js';
import { workspaceOfTwo, type Machine } from '../commands/machine.js';
import { ALL_ROUNDS } from '../support/seed.js';
import { makeOlderCopy } from '../support/olderCopy.js';
import { inWorld } from './load.js';
import { setUp, TICKET } from './runner/places.js';

/** A change, in the forms in which it can be made. */
interface Change {
  readonly path: string;
  /** As a file on disk, and without `set` also as the body of a new file. */
  readonly text?: string;
  readonly set?: readonly string[];
  readonly message?: string;
  /** Further files on disk. */
  readonly more?: Readonly<Record<string, string>>;
  readonly tag?: string;
}

interface Case {
  /** The change that measures `size`. `name` differs each time. */
  readonly make: (size: number, name: string) => Change;
  /** By default, all that can make the change. */
  readonly ways?: RegExp;
  /** For a limit that also counts what `wn` adds. */
  readonly slack?: number;
  /** What the refusal says, if not the path. */
  readonly names?: RegExp;
  /** Above the limit, the file arrives as text without this field. */
  readonly losesField?: (size: number) => string;
}

const x = (count: number): string => 'x'.repeat(count);
const list = (count: number, item: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => item(at));
const note = (lines: readonly string[], body = ''): string =>
  `---\n${lines.join('\n')}\n---\n${body}`;
const fields = (name: string, pairs: readonly string[]): Change => ({
  path: `${name}.md`,
  text: note(pairs.map((pair) => pair.replace('=', ': '))),
  set: pairs,
});
const schema = (name: string, rest: string): Change => ({
  path: 'wn.yaml',
  text: `types: { ${name}: { match: none } }\n${rest}\n`,
});
const ignoring = (name: string, lines: readonly string[]): Change => ({
  path: `${name}/.gitignore`,
  text: `${lines.join('\n')}\n`,
});
const ON_DISK = /commit|sync|library/;
const ORDINARY = /^(?!.*strong)/;

const CASES: Partial<Record<LimitName, Case>> = {
  COMMIT_MESSAGE_BYTES_MAX: {
    make: (size, name) => ({ ...fields(name, ['k=v']), message: `é${x(size - 2)}`, tag: name }),
    names: /the message has \d+ bytes.*committed$/,
  },
  NEW_FILE_BYTES_MAX_IN_OLDER_COPY: {
    make: (size, name) => ({ path: `${name}.bin`, text: x(size) }),
    ways: ON_DISK,
  },
  TREE_DEPTH_MAX: {
    make: (size, name) => ({ path: `${name}/${'d/'.repeat(size - 2)}f`, text: 'deep\n' }),
  },
  NAME_BYTES_MAX: {
    make: (size, name) => ({ path: name.padEnd(size, 'x'), text: 'x\n' }),
    ways: /new/,
  },
  TAG_NAME_CHARS_MAX: {
    make: (size, name) => ({ path: '', tag: name.padEnd(size, 'x') }),
    names: /name/,
  },
  REGISTER_BYTES_MAX: { make: (size, name) => fields(name, [`k=${x(size - 3)}`]) },
  SET_ELEMENTS_MAX: {
    make: (size, name) => ({
      path: `${name}.md`,
      text: note([`tags: [${list(size, String).join(', ')}]`]),
      set: list(size, (at) => `tags+=${at}`),
    }),
    ways: ALL_ROUNDS ? ORDINARY : /^commit$/,
  },
  OP_GROUP_BYTES_TARGET: {
    make: (size, name) => ({
      path: `${name}.md`,
      set: list(16, (at) => `tags+=t${at}${x(size / 16)}`),
    }),
    slack: 256,
    ways: ORDINARY,
  },
  KEY_BYTES_MAX: {
    make: (size, name) => fields(name, [`${x(size)}=v`]),
    losesField: x,
    names: /not an assignment/,
  },
  VALUE_DEPTH_MAX: {
    make: (size, name) => ({
      path: `${name}.md`,
      text: note([`tags: ${'['.repeat(size)}1${']'.repeat(size)}`]),
    }),
    ways: ON_DISK,
    losesField: () => 'tags',
  },
  YAML_CHARS_MAX: {
    make: (size, name) => schema(name, `#${x(size - schema(name, '#').text!.length)}`),
    ways: ORDINARY,
  },
  YAML_BRACKETS_MAX: { make: (size, name) => schema(name, `# ${'[]'.repeat(size - 2)}`) },
  YAML_INDICATORS_MAX: { make: (size, name) => schema(name, `# ${'a: '.repeat(size)}`) },
  YAML_INDENT_MAX: { make: (size, name) => schema(name, `${' '.repeat(size)}# far`) },
  IGNORE_PATTERNS_MAX: {
    make: (size, name) =>
      ignoring(
        name,
        list(size, (at) => `p${at}`),
      ),
  },
  IGNORE_PATTERN_CHARS_MAX: { make: (size, name) => ignoring(name, [x(size)]) },
  IGNORE_GLOBSTARS_MAX: { make: (size, name) => ignoring(name, [`a${'/**/a'.repeat(size)}`]) },
  INCLUDED_FILES_MAX: {
    make: (size, name) => ({
      path: `${name}/new.txt`,
      text: 'new\n',
      more: Object.fromEntries([
        [`${name}/.stignore`, `*.inc\n${list(size - 1, (at) => `#include ${at}.inc\n`).join('')}`],
        ...list(size - 1, String).map((at) => [`${name}/${at}.inc`, '']),
      ]),
    }),
    ways: ON_DISK,
    names: /\.stignore has over/,
  },
  STRONG_REQUEST_BYTES_MAX: {
    make: (size, name) => ({ path: `${name}.md`, set: list(8, (at) => `k${at}=${x(size / 8)}`) }),
    slack: 4_096,
    ways: /^(set|new) --strong/,
  },
  STRONG_ACTIONS_MAX: {
    make: (size, name) => ({
      path: `${name}/first`,
      text: 'x\n',
      more: Object.fromEntries(list(size / 2, String).map((at) => [`${name}/${at}`, 'x\n'])),
    }),
    slack: 8,
    ways: /^commit --strong/,
    names: /can change up to/,
  },
  STRONG_FIELDS_PER_NODE_MAX: {
    make: (size, name) =>
      fields(
        name,
        list(size, (at) => `k${at}=1`),
      ),
    slack: 1,
    ways: /^(commit|new) --strong/,
  },
  STRONG_TEXT_BYTES_MAX: {
    make: (size, name) => ({ path: `${name}.md`, text: note(['k: v'], `${x(size - 14)}\n`) }),
    ways: /^commit --strong/,
    losesField: () => 'k',
  },
};

/** Reaching these takes gigabytes or minutes, or no disk can hold the larger case. */
const OUT_OF_REACH = [
  ...['NEW_FILE_BYTES_MAX', 'NEW_FILE_BYTES_MAX_WHEN_UP', 'WORKDIR_FILE_BYTES_MAX'],
  ...['WORKNODES_MAX', 'LINK_TARGET_BYTES_MAX'],
];

/** Commits a change. Returns what it refused, '' for nothing, or null if it can't make such a change. */
type Way = (machine: Machine, change: Change) => Promise<string | null>;

const refusalIn = (refused: readonly { path: string; why: string }[] = []): string =>
  refused.map(({ path, why }) => `${path}: ${why}`).join('\n');

async function run(machine: Machine, ...argv: readonly string[]): Promise<string> {
  const { exit, result, failure } = await machine.run(...argv);
  return exit === 0
    ? ''
    : refusalIn(result?.refused ?? result?.commit?.refused) || failure!.message;
}

async function batch(machine: Machine, ...argv: readonly string[]): Promise<string> {
  const context = machine.context();
  async function* input() {
    yield Buffer.from(`${JSON.stringify(argv)}\n`);
  }
  await runBatch(context, input()).catch(() => undefined);
  await closeRepositorySession(context);
  return JSON.parse(context.stdout.text).error?.message ?? '';
}

async function library(machine: Machine, { message = 'm' }: Change): Promise<string> {
  const workspace = await openWorkspace(machine.folder, { env: machine.context().env });
  return workspace
    .commit({ message })
    .then(({ refused }) => refusalIn(refused), String)
    .finally(() => workspace.close());
}

const messageOf = ({ message }: Change): string[] => (message ? ['-m', message] : []);
const fromDisk =
  (commit: Way): Way =>
  async (machine, change) => {
    if (change.text === undefined) return null;
    for (const [path, text] of Object.entries({ ...change.more, [change.path]: change.text }))
      machine.write(path, text);
    return commit(machine, change);
  };
const byNew =
  (start: typeof run, ...flags: readonly string[]): Way =>
  async (machine, change) => {
    const { path, set, text } = change;
    const content = set?.flatMap((each) => ['--set', each]) ?? (text && ['--body', text]);
    return content ? start(machine, 'new', path, ...content, ...messageOf(change), ...flags) : null;
  };
const bySet =
  (start: typeof run, ...flags: readonly string[]): Way =>
  async (machine, change) => {
    if (change.set === undefined) return null;
    await run(machine, 'new', change.path, ...flags.filter((flag) => flag !== '--strong'));
    return start(machine, 'set', change.path, ...change.set, ...messageOf(change), ...flags);
  };
const byTag =
  (...flags: readonly string[]): Way =>
  async (machine, change) =>
    change.tag ? run(machine, 'tag', change.tag, ...messageOf(change), ...flags) : null;

const WAYS: Readonly<Record<string, Way>> = {
  commit: fromDisk((machine, change) => run(machine, 'commit', ...messageOf(change))),
  'commit --strong': fromDisk((machine, change) =>
    run(machine, 'commit', '--strong', ...messageOf(change)),
  ),
  'sync -m': fromDisk((machine, { message = 'm' }) => run(machine, 'sync', '-m', message)),
  library: fromDisk(library),
  new: byNew(run),
  'new --strong': byNew(run, '--strong'),
  'new in a batch': byNew(batch),
  set: bySet(run),
  'set --strong': bySet(run, '--strong'),
  'set in a batch': bySet(batch),
  tag: byTag(),
  async restore(machine, change) {
    if (change.message === undefined) return null;
    await machine.ok('new', change.path);
    await machine.ok('rm', change.path);
    return run(machine, 'restore', change.path, ...messageOf(change));
  },
};

const TICKET_WAYS: Readonly<Record<string, Way>> = {
  'new --ticket': byNew(run, ...TICKET),
  'set --strong --ticket': bySet(run, '--strong', ...TICKET),
  'tag --ticket': byTag(...TICKET),
};

interface Devices {
  readonly author: Machine;
  /** Has a copy, and makes the next commit. */
  readonly desk: Machine;
  readonly reader: Machine;
}

let tried = 0;

/** Returns false if the way can't make the change. */
async function cross(
  { author, desk, reader }: Devices,
  limit: LimitName,
  way: Way,
): Promise<boolean> {
  const { make, slack = 0, names, losesField } = CASES[limit]!;
  for (const size of [CONSTANTS[limit] + Math.max(slack, 1), CONSTANTS[limit] - slack]) {
    const change = make(size, `f${++tried}`);
    const { path, text, set, tag } = change;
    const refusal = await way(author, change);
    if (refusal === null) return false;
    const isAbove = size > CONSTANTS[limit];
    const staysText = isAbove && losesField !== undefined && author.has(path) && refusal === '';
    if (!isAbove || staysText) assert.equal(refusal, '', `at ${size}`);
    else if (names) assert.match(refusal, names);
    else assert.ok(refusal.includes(path), `at ${size}: ${refusal.slice(0, 300) || 'no refusal'}`);

    desk.write('next.txt', `${tried}\n`);
    await desk.ok('commit', 'next.txt');
    await reader.ok('sync');
    assert.equal(reader.read('next.txt'), `${tried}\n`);
    const arrived = reader.has(path) && path !== '' ? reader.read(path) : '';
    const shown = arrived && (await reader.ok('show', path)).fields;
    const hasTag = tag !== undefined && (await reader.text('tag')).includes(tag);
    const hasFields = set !== undefined && Object.keys(shown ?? {}).length > 0;
    const isRestored = way === WAYS['restore'] && reader.has(path);
    assert.equal(
      hasTag || hasFields || isRestored || arrived === text,
      !isAbove || staysText,
      `at ${size}`,
    );
    if (losesField && arrived) assert.equal(losesField(size) in shown, !isAbove);

    const top = path.split('/')[0]!;
    if (top === '' || !desk.has(top) || (!isAbove && top !== 'wn.yaml')) continue;
    // The next case begins without this file.
    desk.remove(top);
    const refused = await run(desk, 'commit', '--force');
    if (refused !== '') await desk.ok('commit', '--strong', '--force');
    if (author !== desk) await desk.ok('sync');
  }
  return true;
}

/** Usual runs try this in all ways, and each other limit in one. `ALL_ROUNDS=1` tries the whole table. */
const IN_EACH_RUN = /MESSAGE/;

async function crossAll(devices: Devices, limit: LimitName, ways: typeof WAYS): Promise<number> {
  let crossed = 0;
  const all = Object.entries(ways);
  const first = Object.keys(CASES).indexOf(limit) % all.length;
  for (const [name, way] of [...all.slice(first), ...all.slice(0, first)]) {
    if (crossed > 0 && !ALL_ROUNDS && !IN_EACH_RUN.test(limit)) break;
    if (CASES[limit]!.ways?.test(name) === false) continue;
    const isCrossed = await cross(devices, limit, way).catch((error: Error) => {
      throw Object.assign(error, { message: `${name}: ${error.message.slice(0, 600)}` });
    });
    if (isCrossed) crossed += 1;
  }
  return crossed;
}

describe('the limits of commits', () => {
  const limits = Object.keys(CASES) as LimitName[];

  it('all have a case here', () => {
    const listed = COMMIT_SECTIONS.flatMap(({ rows }) => rows.map(([name]) => name));
    assert.deepEqual(listed.toSorted(), [...limits, ...OUT_OF_REACH].sort());
  });

  it('are listed once each', () => {
    const listed = [...COMMIT_SECTIONS, ...OTHER_SECTIONS].flatMap(({ rows }) =>
      rows.map(([name]) => name),
    );
    assert.deepEqual(listed, [...new Set(listed)]);
  });

  for (const limit of limits) {
    it(`hold for ${limit} in the ways to commit`, async () => {
      const { desk, lap, dispose } = await workspaceOfTwo({ 'next.txt': '' });
      try {
        if (limit === 'NEW_FILE_BYTES_MAX_IN_OLDER_COPY') makeOlderCopy(desk.folder);
        assert.ok((await crossAll({ author: desk, desk, reader: lap }, limit, WAYS)) > 0);
        await lap.ok('fsck', '--full');
      } finally {
        dispose();
      }
    });
  }

  for (const decider of ALL_ROUNDS ? ([1, 'bucket'] as const) : ([1] as const)) {
    it(`hold for a job without a copy, with ${decider === 1 ? 'an anchor' : 'a bucket'}`, () =>
      inWorld(async (world) => {
        const { desk, job, invite } = await setUp(world, decider);
        await invite('--act', 'write,strong,execute');
        for (const limit of limits.filter((each) => ALL_ROUNDS || /MESSAGE|REGISTER/.test(each))) {
          await desk.ok('sync');
          await crossAll({ author: job, desk, reader: desk }, limit, TICKET_WAYS);
        }
      }));
  }

  it('hold for the files that a move of their folder takes along', async () => {
    const deep = `top/${'d/'.repeat(CONSTANTS.TREE_DEPTH_MAX - 3)}f`;
    const { desk, lap, dispose } = await workspaceOfTwo({ [deep]: 'deep\n' });
    try {
      assert.match(await run(desk, 'mv', 'top', 'a/b/top'), /^a\/b\/top\/.*f would lie over/);
      await desk.ok('mv', 'top', 'a/top');
      await lap.ok('sync');
      assert.deepEqual(lap.files(), [`a/${deep}`]);
    } finally {
      dispose();
    }
  });
});
