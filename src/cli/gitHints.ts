/**
 * Hints for Git's commands and flags that wn lacks or uses differently. The most common of those
 * commands are hidden commands of wn instead (`gitOnlyCommand.ts`).
 */

const WORDS: Readonly<Record<string, string>> = {
  cat: 'wn show PATH',
  'cherry-pick': 'every commit is part of every copy: wn sync',
  ci: 'wn commit',
  clean: 'nothing removes files that wn does not track; wn status lists new ones',
  co: 'wn restore PATH --at REV brings an earlier state back',
  delete: 'wn rm PATH',
  fetch: 'wn pull receives and merges',
  grep: 'wn list \'"text"\' looks into names and bodies',
  ls: 'wn list',
  'ls-files': 'wn list',
  move: 'wn mv FROM TO',
  reflog: 'wn log lists every commit; none is ever lost',
  remove: 'wn rm PATH',
  rename: 'wn mv FROM TO',
  reset: 'wn undo COMMIT makes a commit that takes another back; history stays as it is',
  revert: 'wn undo COMMIT makes a commit that takes another back',
  st: 'wn status',
  switch: 'wn has no branches: every copy of the workspace is one',
  worktree: 'wn clone . ../copy makes another working copy',
};

const FLAGS: Readonly<Record<string, string>> = {
  'commit --amend': 'commit again, or take the last one back first: wn undo',
  'diff --cached': 'there is no staging area: wn diff shows what is not committed',
  'diff --staged': 'there is no staging area: wn diff shows what is not committed',
  'diff --name-only': 'wn status lists changed files; wn diff --json has them as data',
  'pull --rebase': 'wn merges without rewriting history: wn pull',
  'push -u': 'wn push NAME; remotes need no tracking',
  'push --force': 'history is never rewritten, so nothing has to be forced: wn push',
  'rm --cached':
    'put the name into .wnignore: the file then stops syncing, and stays on each device',
  'tag -a': 'each tag has an author, a time and a signature: wn tag NAME -m TEXT',
  'tag -n': 'on a terminal, wn tag lists the messages, too; for scripts: wn tag --json',
  'tag -s': 'each tag is signed: wn tag NAME -m TEXT',
  'tag -v': 'wn checks each signature on arrival; to check the files: wn tag --show NAME',
  'push --tags': 'tags travel with the commits: wn push',
  'status -s': 'wn status prints one line for a file already',
};

export function hintForGitCommand(word: string): string | undefined {
  return Object.hasOwn(WORDS, word) ? WORDS[word] : undefined;
}

/** `flag` is the flag as it was typed. `-sb` is looked up as `-s`. */
export function hintForGitFlag(command: string, flag: string): string | undefined {
  const name = flag.startsWith('--') ? flag : flag.slice(0, 2);
  const habit = `${command} ${name}`;
  return Object.hasOwn(FLAGS, habit) ? FLAGS[habit] : undefined;
}
