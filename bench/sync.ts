/**
 * Benchmarks exchanges with a remote against Git over the same OpenSSH server, alternating in one
 * run, with medians of at least five.
 * Arguments select rows: `npm run bench:sync -- small clone blobs`.
 */
import { randomFillSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { whyNoSshd } from '../test/system/support/sshd.js';
import { median, paired, row, type Row, type Sample } from './measure.js';
import { exitIfMissing } from './needs.js';
import { Remotes } from './remotes.js';
import { measureSection } from './results.js';
import { SmallSyncs } from './smallSyncs.js';

const SMALL_RUNS = 9;
const LARGE_RUNS = 5;
const CLONE_COMMITS = 100_000;
const MB = 1_000_000;
/** Sizes of files with incompressible content, 400 MB in total. */
const BLOB_SIZES_MB = [8, 8, 16, 16, 32, 32, 32, 48, 64, 64, 64, 16];
const BLOBS_MB = BLOB_SIZES_MB.reduce((sum, size) => sum + size, 0);

/** Syncs without changes and with one commit, by SSH and with an anchor. */
async function smallRows(remotes: Remotes): Promise<Row[]> {
  const syncs = new SmallSyncs(remotes);
  const address = await remotes.anchorFor('desk', 'anchor');
  remotes.wn('lap', ['remote', 'add', 'anchor', address]);
  remotes.wn('lap', ['sync', 'anchor']);
  const nothing = (how: string, remote: string): Row =>
    compare(
      `\`wn sync\` with nothing to do, ${how}`,
      () => syncs.sync(remote),
      'git fetch',
      () => syncs.gitFetch(),
    );
  const rows = (how: string, remote: string): Row[] => [
    nothing(how, remote),
    compare(
      `\`wn sync\` of one commit, ${how}`,
      () => syncs.syncOneCommit(remote),
      'git push',
      () => syncs.gitPushOneCommit(),
    ),
  ];
  const fresh = [
    nothing('by SSH, a fresh login for both', 'origin'),
    ...rows('with an anchor (Git: a fresh SSH login)', 'anchor'),
  ];
  remotes.wn('lap', ['config', 'core.sshPersist', '30']);
  remotes.keepGitLogins(true);
  // The first command of each program opens the login that the others use.
  syncs.sync('origin');
  syncs.gitFetch();
  const kept = rows('by SSH, an open login for both', 'origin');
  remotes.keepGitLogins(false);
  return [...fresh, ...kept];
}

/** Compares the time that a user waits, from the start of a command to its exit. */
function compare(what: string, ours: () => number, peer: string, theirs: () => number): Row {
  const { a, b, ratio } = paired(SMALL_RUNS, ours, theirs);
  return row(what, ms(a), `${peer} ${ms(b)}`, ratio);
}

/** Clones the same 100,000 one-field commits, packed by each program. */
async function cloneRows(remotes: Remotes): Promise<Row[]> {
  remotes.newWorkspace('long');
  const input = Array.from({ length: CLONE_COMMITS }, (_, n) => `set a.md n=${n}\n`).join('');
  remotes.wn('long', ['batch'], input);
  remotes.wn('long', ['gc']);
  remotes.git('.', ['init', '-q', '--bare', 'git-long']);
  remotes.git('git-long', ['fast-import', '--quiet'], gitStream());
  remotes.git('git-long', ['repack', '-qad']);
  const words = (port?: number): readonly string[] =>
    remotes.cloneWords(remotes.url('long', port), 'copy');
  const gitWords = (port?: number): readonly string[] => [
    'clone',
    '-q',
    remotes.url('git-long', port),
    remotes.path('git-copy'),
  ];
  // By default wn keeps its login open between the runs, so Git does, too.
  remotes.keepGitLogins(true);
  const { a, b, ratio } = paired(
    LARGE_RUNS,
    () => cleanly(remotes, 'copy', () => remotes.wn('.', words()).wallMs),
    () => cleanly(remotes, 'git-copy', () => remotes.git('.', gitWords()).wallMs),
  );
  remotes.keepGitLogins(false);
  const ours = await remotes.counted((port) => remotes.wnCommand(words(port)));
  const theirs = await remotes.counted((port) => ['git', ...gitWords(port)]);
  const what = 'clone of 100,000 one-field commits, by SSH';
  const mb = (bytes: number): string => `${(bytes / MB).toFixed(1)} MB`;
  return [
    row(what, seconds(a), `git clone ${seconds(b)}`, ratio),
    row(`${what}: bytes`, mb(ours), `git clone ${mb(theirs)}`, ours / theirs),
  ];
}

function gitStream(): string {
  return Array.from({ length: CLONE_COMMITS }, (_, n) => {
    const content = `---\nn: ${n}\n---\n# A\n`;
    return `commit refs/heads/main\ncommitter b <b@b> ${1_700_000_000 + n} +0000\ndata 0\nM 644 inline a.md\ndata ${content.length}\n${content}\n`;
  }).join('');
}

function cleanly<T>(remotes: Remotes, name: string, work: () => T): T {
  remotes.remove(name);
  try {
    return work();
  } finally {
    remotes.remove(name);
  }
}

/** Megabytes per second for a whole command, including writing the files if it does that. */
async function blobRows(remotes: Remotes): Promise<Row[]> {
  remotes.newWorkspace('films');
  BLOB_SIZES_MB.forEach((size, at) => {
    const bytes = randomFillSync(Buffer.allocUnsafe(size * MB));
    writeFileSync(join(remotes.path('films'), `${at}.bin`), bytes);
    writeFileSync(remotes.path('cat-from'), bytes, { flag: 'a' });
  });
  remotes.wn('films', ['commit', '--force', '-qm', 'films']);
  const speed = ({ wallMs }: Sample): number => (BLOBS_MB * 1000) / wallMs;
  const clone = (address: string): number =>
    cleanly(remotes, 'copy', () => speed(remotes.wn('.', remotes.cloneWords(address, 'copy'))));
  const taken = { push: [] as number[], ssh: [] as number[], path: [] as number[] };
  const cat: number[] = [];
  for (let round = 0; round < LARGE_RUNS; round++) {
    taken.push.push(await pushed(remotes, speed));
    cat.push(speed(remotes.cat(remotes.path('cat-from'), remotes.path('cat-to'))));
    taken.ssh.push(clone(remotes.url('films')));
    taken.path.push(clone(remotes.path('films')));
  }
  const peer = `\`cat\` by the same SSH ${mbs(median(cat))}`;
  return Object.entries({
    [`${BLOBS_MB} MB of incompressible files: \`wn push\` to an anchor`]: taken.push,
    [`${BLOBS_MB} MB of incompressible files: \`wn clone\` by SSH, written out`]: taken.ssh,
    [`${BLOBS_MB} MB of incompressible files: \`wn clone\` of a path, written out`]: taken.path,
  }).map(([what, speeds]) => ({
    measure: what,
    ours: mbs(median(speeds)),
    peer,
    ratio: `${(median(speeds) / median(cat)).toFixed(2)} ×`,
  }));
}

async function pushed(remotes: Remotes, speed: (sample: Sample) => number): Promise<number> {
  const address = await remotes.anchorFor('films', 'films-anchor');
  remotes.wn('films', ['remote', 'add', 'anchor', address]);
  try {
    return speed(remotes.wn('films', ['push', 'anchor']));
  } finally {
    remotes.wn('films', ['remote', 'remove', 'anchor']);
    await remotes.stopAnchor();
    remotes.remove('films-anchor');
    remotes.remove('films-anchor.ticket');
  }
}

const ms = (value: number): string => `${value.toFixed(0)} ms`;
const seconds = (value: number): string => `${(value / 1000).toFixed(2)} s`;
const mbs = (value: number): string => `${value.toFixed(0)} MB/s`;

function withRemotes(measure: (remotes: Remotes) => Promise<Row[]>) {
  return async (folder: string): Promise<Row[]> => {
    const remotes = await Remotes.start(folder);
    return measure(remotes).finally(() => remotes.stop());
  };
}

exitIfMissing(whyNoSshd);
await measureSection(
  'bench:sync',
  `Medians of ${LARGE_RUNS} or more, interleaved with the peer in one run, over loopback and one OpenSSH server; whole processes at both ends. By default wn keeps an SSH login open for half a minute. Git does so only with ControlMaster in the settings of ssh.`,
  { small: withRemotes(smallRows), clone: withRemotes(cloneRows), blobs: withRemotes(blobRows) },
);
