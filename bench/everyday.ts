/** `status`, `commit` and `sync`, each warm and cold, beside Git. */
import { Desk } from './desk.js';
import { run, type Row } from './measure.js';
import { ownHomes, Remotes } from './remotes.js';
import { keep } from './trees.js';

const GIT_COMMIT = 'git commit -qam edit';

const filesText = (count: number): string => `${count.toLocaleString('en')} files`;

/** The small workspace shows what the start of Node.js costs. */
export async function smallStatusRows(folder: string, files: number): Promise<Row[]> {
  const desk = new Desk(folder, ownHomes(folder));
  await desk.fill(files);
  const words = ['status'];
  return [
    await desk.compare({
      ...{ measure: `\`status\`, ${filesText(files)}`, words },
      ...{ peer: 'Git', peerMs: () => desk.git('exec git status') },
    }),
    await desk.compare({
      ...{ measure: 'the same', words },
      peer: 'bare Node.js',
      peerMs: () => run([process.execPath, '-e', '0'], { cwd: folder }).wallMs,
    }),
  ];
}

/** Uses the workspace that an earlier run has left in `folder`. */
export async function largeWorkspaceRows(folder: string, files: number): Promise<Row[]> {
  await keep(folder, () => new Desk(folder, ownHomes(folder)).fill(files));
  const desk = new Desk(folder, ownHomes(folder));
  const compare = (measure: string, words: string[], line: string, edits: boolean): Promise<Row> =>
    desk.compare({
      ...{ measure, words, edits, awaitsQuiet: true },
      ...{ peer: 'Git', peerMs: () => desk.git(`exec ${line}`) },
    });
  return [
    await compare(`\`status\`, ${filesText(files)}`, ['status'], 'git status', false),
    await compare('commit of one edit there', ['commit', '-m', 'edit'], GIT_COMMIT, true),
  ];
}

export async function syncRows(folder: string, files: number): Promise<Row[]> {
  const remotes = await Remotes.start(folder);
  try {
    const desk = new Desk(folder, remotes.env);
    await desk.fill(files);
    return [...(await sshRows(remotes, desk)), ...(await anchorRows(remotes, desk))];
  } finally {
    await remotes.stop();
  }
}

/** Both programs also update the files at the far end. */
async function sshRows(remotes: Remotes, desk: Desk): Promise<Row[]> {
  desk.wn('clone', '.', remotes.path('server'));
  desk.wn('remote', 'add', 'server', remotes.url('server'));
  const updatesFiles = ['-c', 'receive.denyCurrentBranch=updateInstead'];
  remotes.git('.', ['clone', '-q', ...updatesFiles, desk.gitFolder, 'git-server']);
  const rows = await bothLogins(remotes, desk, 'server', 'commit and sync by SSH');
  // A figure counts only if the work was done.
  desk.git('diff -rq -x .wn . ../server >&2 && diff -rq -x .wn -x .git . ../git-server >&2');
  desk.wn('remote', 'remove', 'server');
  return rows;
}

/** An anchor writes no files, and neither does a bare repository. */
async function anchorRows(remotes: Remotes, desk: Desk): Promise<Row[]> {
  desk.wn('anchors', 'add', await remotes.startAnchor('anchor'), '--timeout', '60s');
  remotes.git('.', ['clone', '-q', '--bare', desk.gitFolder, 'git-anchor']);
  return bothLogins(remotes, desk, 'anchor', 'commit and sync with an anchor');
}

/** Beside Git's fresh login, a cold `wn` keeps no login open either. */
async function bothLogins(
  remotes: Remotes,
  desk: Desk,
  remote: string,
  measure: string,
): Promise<Row[]> {
  const comparison = {
    words: ['sync', remote, '-m', 'edit'],
    peerMs: () => desk.git(`${GIT_COMMIT} && git push -q '${remotes.url(`git-${remote}`)}' main`),
    edits: true,
  };
  remotes.keepGitLogins(false);
  const fresh = { ...comparison, measure, peer: 'Git, fresh login:' };
  const rows = [await desk.compare(fresh, ['core.sshPersist', '0'])];
  remotes.keepGitLogins(true);
  const open = { ...comparison, measure: 'the same', peer: 'Git, open login:' };
  return [...rows, await desk.compare(open)];
}
