/**
 * The one table of Git's spellings: what wn runs for them, or which way it names instead.
 * `wn help git COMMAND` is made from it. `pattern.ts` has the notation.
 *
 * A hint must keep all work that Git's line would keep, and send nothing that Git wouldn't.
 */
import { asTyped, shell, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { commandName } from '../../core/hints/commandName.js';

/** The user's words for a placeholder of the pattern, or else the placeholder. */
export type TypedWords = (placeholder: string) => readonly [string, ...string[]];
export type RowText = UserText | ((typed: TypedWords) => UserText);

/** wn's own command takes the line as it is. Such a row is only for the page. */
interface Native {
  readonly native: UserText;
}

/** wn runs another line. `differs` is a warning, where the effect isn't quite Git's. */
interface Translated {
  readonly runs: string;
  readonly differs?: UserText;
}

/** The line leaves nothing to do, and succeeds. */
interface NothingToDo {
  readonly says: RowText;
}

interface Refused {
  readonly why: UserText;
  readonly hint: RowText;
}

/** The first row with a matching pattern counts. */
export type GitSpelling = { readonly git: readonly string[] } & (
  | Native
  | Translated
  | NothingToDo
  | Refused
);

/** Flags that a command of wn lacks. A row counts only if the command's parser refuses the flag. */
export interface GitFlags {
  readonly commands: string;
  readonly flags: string;
  readonly hint: UserText;
}

const NO_STAGING = 'wn has no staging area';
const NO_BRANCHES = 'wn has no branches';
const NO_REWRITING = 'wn never rewrites history';
const TRY_IN_COPY = say`to try something in a second copy: ${wn('clone', [workspacePath(''), workspacePath('../copy')])}`;
const ONE_PARENT = 'HEAD~1|HEAD~|HEAD^|@~1|@~|@^';
const BEFORE_PULL =
  'ORIG_HEAD|ORIG_HEAD..|ORIG_HEAD..HEAD|HEAD@{1}|HEAD@{1}..|HEAD@{1}..HEAD|@{1}|@{1}..';
const CHANGE_FLAGS = '[-p|--stat|--oneline|--name-only|--name-status]';
const ANY_SCOPE = '[--global|--local]';

export const GIT_SPELLINGS: Readonly<Record<string, readonly GitSpelling[]>> = {
  'Changes and commits': [
    {
      git: ['status -sb', 'status --porcelain', 'status --ignored'],
      native: 'the same, with UU for a conflict; nothing is ever staged',
    },
    {
      git: ['add -p|-i|-e|--patch|--interactive|--edit …', 'add -u|--update …'],
      says: say`${NO_STAGING}, and commits whole files, new ones too; to choose files: ${wn('commit', [asTyped('PATH')])}`,
    },
    {
      git: ['add -f|--force [--] PATH…'],
      runs: 'add --force -- PATH…',
    },
    {
      git: ['add . …', 'add -A|--all …'],
      says: say`nothing to add: ${NO_STAGING}, and ${wn('commit')} takes every change`,
    },
    {
      git: ['add [--] PATH…', 'add …', 'stage …'],
      says: (typed) =>
        say`${NO_STAGING}, so ${wn('commit')} takes every change; to commit only this: ${wn('commit', typed('PATH…').map(asTyped))}`,
    },
    {
      git: ['commit', 'commit -m TEXT -m TEXT', 'commit -F FILE', 'commit --no-verify'],
      native: 'the same, for all changes or the named paths',
    },
    { git: ['commit -a', 'commit -am TEXT'], native: 'also takes new files, and says so' },
    {
      git: ['rm -r PATH…', 'mv PATH… DIR'],
      native: 'the same, and commits at once; in a script, rm -f deletes new files, too',
    },
    {
      git: ['clean …'],
      why: 'wn deletes no file that it has never committed',
      hint: say`${wn('status')} marks new files with A; delete them with rm`,
    },
  ],
  'Going back': [
    {
      git: ['restore PATH…', 'restore --source REV PATH…'],
      native: say`the same; ${wn('restore', [asTyped('FILE')], { saved: true })} brings a dropped edit back for 7 days`,
    },
    {
      git: [
        'checkout [-f|--force] [HEAD|@] -- PATH…',
        'checkout [-f|--force] [HEAD|@] FILE…',
        'restore --staged|-S --worktree|-W [--] PATH…',
      ],
      runs: 'restore --discard -- PATH… FILE…',
    },
    {
      git: ['checkout REV -- PATH…'],
      runs: 'restore --discard --at REV -- PATH…',
    },
    {
      git: ['restore -s|--source=REV --staged|-S --worktree|-W [--] PATH…'],
      runs: 'restore --source REV -- PATH…',
    },
    {
      git: [
        `log ${BEFORE_PULL} ${CHANGE_FLAGS}`,
        `diff ${BEFORE_PULL} [HEAD] ${CHANGE_FLAGS}`,
        `reset ${BEFORE_PULL} [--hard|--soft|--mixed|--merge]`,
      ],
      why: 'wn keeps no list of earlier places of HEAD',
      hint: say`to see what the last sync brought: ${wn('log', { p: true, 'last-sync': true })}; to have an undone commit back: ${wn('redo')}`,
    },
    {
      git: [
        'merge --abort|--continue …',
        'rebase --abort|--continue|--skip …',
        'revert --abort|--continue …',
        'cherry-pick --abort|--continue …',
        'reset --merge',
      ],
      why: 'a merge of wn never stops halfway',
      hint: say`to see what is left to choose: ${wn('conflicts')}`,
    },
    { git: ['reset --hard [HEAD|@]', 'checkout -f|--force'], runs: 'restore --discard :/' },
    {
      git: ['reset --hard REV'],
      runs: 'restore --as-reset --source REV :/',
      differs: say`${NO_REWRITING}, so only your files go back; the later commits stay; to take back their changes for everybody: ${wn('commit')}`,
    },
    {
      git: [`reset [--soft|--mixed] ${ONE_PARENT}`],
      runs: 'undo --keep --if-head --as-reset',
      differs: `${NO_REWRITING}, so a reset is a new commit that takes back HEAD, if that is your last change`,
    },
    {
      git: [
        'restore --staged|-S [--] PATH…',
        'restore --staged|-S',
        'reset [HEAD|@]',
        'reset [HEAD|@] -- PATH…',
        'reset [HEAD|@] FILE…',
      ],
      says: say`nothing to unstage: ${NO_STAGING}; to commit only some files: ${wn('commit', [asTyped('PATH')])}`,
    },
    {
      git: ['restore --staged|-S …'],
      why: NO_STAGING,
      hint: say`to write the files of a revision: ${wn('restore', { source: 'REV' }, [asTyped('PATH')])}`,
    },
    {
      git: ['reset …'],
      why: NO_REWRITING,
      hint: say`to take back your last commit and keep the files, once for each commit: ${wn('undo', { keep: true })}; a sync still sends those commits, so to erase a secret, see: ${wn('purge', { help: true })}`,
    },
    { git: ['revert [--no-edit] REV'], runs: 'undo REV' },
    {
      git: ['revert …'],
      why: 'wn takes back one commit at a time, and commits that at once',
      hint: say`to take one back: ${wn('undo', ['COMMIT'])}; to have it back: ${wn('redo')}`,
    },
    {
      git: ['stash pop|apply|list|show|drop|clear …'],
      why: 'wn has no stash',
      hint: say`to bring back and commit an edit that you dropped: ${wn('restore', [asTyped('FILE')], { saved: true })}`,
    },
    {
      git: ['stash …'],
      why: 'wn has no stash',
      hint: say`${wn('pull')} works with uncommitted edits, and keeps them; for a clean copy: ${wn('clone', [workspacePath(''), workspacePath('../copy')])}`,
    },
  ],
  Branches: [
    { git: ['mergetool [-y|--no-prompt] [--] [PATH]'], runs: 'conflicts --mergetool -- PATH' },
    {
      git: ['mergetool -t|--tool=NAME [-y|--no-prompt] [--] [PATH]'],
      runs: 'conflicts --tool NAME -- PATH',
    },
    {
      git: ['mergetool …'],
      why: 'wn opens the conflicts of one file or folder, in Git’s merge.tool',
      hint: say`for all of them: ${wn('conflicts', { mergetool: true })}; for another tool: ${wn('conflicts', { tool: 'NAME' })}`,
    },
    {
      git: ['checkout --ours|--theirs …'],
      why: 'wn keeps conflicts outside of the files',
      hint: say`to see both versions and choose: ${wn('conflicts')}`,
    },
    {
      git: ['checkout main|master', 'switch main|master'],
      says: `nothing to switch: ${NO_BRANCHES}, so you are always on the main one`,
    },
    { git: ['checkout WORD…'], runs: 'restore --discard --as-checkout -- WORD…' },
    {
      git: ['branch …', 'switch …', 'checkout …', 'worktree …'],
      why: NO_BRANCHES,
      hint: TRY_IN_COPY,
    },
    {
      git: ['merge …', 'cherry-pick …'],
      why: `${NO_BRANCHES}, and merges whatever it receives`,
      hint: say`to receive and merge: ${wn('pull')}`,
    },
    {
      git: ['rebase …'],
      why: NO_REWRITING,
      hint: say`to merge the work of others: ${wn('pull')}; to take back your last commit and keep the files: ${wn('undo', { keep: true })}`,
    },
    {
      git: ['filter-branch …', 'filter-repo …'],
      why: NO_REWRITING,
      hint: say`to erase a file from all copies, see: ${wn('help', ['purge'])}`,
    },
  ],
  'History and tags': [
    {
      git: ['log --oneline -n 5', 'log -p A..B', 'diff --stat REV', 'show REV:PATH', 'blame PATH'],
      native: 'the same, with their common flags; a remote’s name is a revision',
    },
    { git: ['reflog [show]'], runs: 'log' },
    { git: ['whatchanged'], runs: 'log --stat' },
    { git: ['annotate PATH'], runs: 'blame PATH' },
    {
      git: ['reflog …', 'rev-list …', 'shortlog …', 'whatchanged …', 'annotate …', 'notes …'],
      why: 'wn has one list of commits',
      hint: say`to read it: ${wn('log')}; for scripts: ${wn('log', { json: true })}`,
    },
    {
      git: ['rev-parse --short REV'],
      native: say`an id lacks concurrent work; to bookmark all files: ${wn('tag', ['NAME'])}`,
    },
    { git: ['rev-parse --show-toplevel'], native: 'the same' },
    {
      git: ['cherry …'],
      why: NO_BRANCHES,
      hint: say`to list what is unsent: ${wn('log', [asTyped('origin..HEAD')])}`,
    },
    {
      git: ['ls-files …', 'ls-tree …'],
      why: 'wn lists files with one command',
      hint: say`committed files: ${wn('list')}; changed and new files, and conflicts: ${wn('status', { s: true })}; files deleted earlier: ${wn('list', { deleted: true })}`,
    },
    {
      git: ['grep WORD', 'grep …'],
      why: 'wn has no search by lines',
      hint: (typed) =>
        say`to list the files that have a word: ${wn('list', [typed('WORD')[0]])}; for lines, use ${shell`grep -r`}`,
    },
    { git: ['cat-file …'], why: 'wn shows files by their paths', hint: wn('show', ['REV:PATH']) },
    {
      git: ['check-ignore …'],
      why: say`${wn('status')} names the rule that ignores a file`,
      hint: wn('status', [asTyped('PATH')]),
    },
    {
      git: ['bisect …', 'archive …'],
      why: 'wn writes a revision into a folder of its own',
      hint: wn('restore', [asTyped('.')], { at: 'REV', to: workspacePath('../old') }),
    },
    { git: ['difftool -y REV', 'difftool -d --tool NAME'], native: 'the same' },
    {
      git: ['format-patch …', 'apply …', 'am …'],
      why: 'wn prints patches, and applies none',
      hint: say`to print one: ${wn('diff')}; to apply one, use ${shell`git apply`} or ${shell`patch -p1`}, then: ${wn('commit')}`,
    },
    { git: ['tag -a NAME -m TEXT', 'tag -d NAME', 'tag -l'], native: 'the same; tags sync' },
    {
      git: ['push -d|--delete REMOTE NAME', 'push -d|--delete …', 'push REMOTE :*'],
      why: `${NO_BRANCHES}, and a push deletes a tag only if it is deleted here`,
      hint: (typed) =>
        say`to delete a tag on all devices: ${wn('tag', { d: true }, [typed('NAME')[0]])}, then: ${wn('push')}`,
    },
    {
      git: ['describe …', 'show-ref …', 'for-each-ref …', 'symbolic-ref …'],
      why: NO_BRANCHES,
      hint: say`for the tags: ${wn('tag')}; for the newest commit: ${wn('log', { n: 1 })}`,
    },
  ],
  'Remotes and settings': [
    { git: ['remote'], runs: 'remote list --names' },
    { git: ['remote -v|--verbose', 'remote show [NAME]'], runs: 'remote list' },
    { git: ['remote rm NAME'], runs: 'remote remove NAME' },
    {
      git: ['remote add NAME URL'],
      native: 'the same, but a name that is taken gets the new address',
    },
    { git: ['remote set-url NAME URL', 'remote get-url NAME'], native: 'the same' },
    {
      git: ['remote rename OLD NEW'],
      why: 'a remote keeps its name',
      hint: (typed) =>
        say`add it again: ${wn('remote add', [typed('NEW')[0], 'ADDRESS'])}, then: ${wn('remote remove', [typed('OLD')[0]])}`,
    },
    {
      git: ['push -u origin main', 'pull --rebase', 'pull --ff-only'],
      native: 'the same; all commits and tags travel',
    },
    {
      git: ['fetch [--all] [-p|--prune] [-t|--tags] [REMOTE] [main|master]'],
      runs: 'pull --dry-run REMOTE',
      differs: say`this only lists what would come; to receive and merge it: ${wn('pull')}`,
    },
    {
      git: ['fetch …', 'remote update|prune …', 'ls-remote …'],
      why: 'wn merges whatever it receives',
      hint: say`to receive and merge: ${wn('pull')}`,
    },
    {
      git: [`config ${ANY_SCOPE} [--get] [get] user.name`],
      runs: 'id --here --get name',
    },
    {
      git: [`config ${ANY_SCOPE} [set] user.name NAME`],
      runs: 'device rename NAME',
      differs:
        'commits carry the name of their device, so this renames the device in this workspace',
    },
    { git: ['config [--get] [get] remote.origin.url'], runs: 'remote get-url origin' },
    {
      git: ['config [get|set] user.* …'],
      why: 'wn has no email addresses, and signs each commit with the device’s key',
      hint: say`to change the name on your commits: ${wn('device rename', ['NAME'])}`,
    },
    { git: [`config ${ANY_SCOPE} -l|--list`, 'config list'], runs: 'config' },
    { git: ['config get KEY'], runs: 'config KEY' },
    { git: ['config set KEY VALUE'], runs: 'config KEY VALUE' },
    { git: ['config unset KEY'], runs: 'config KEY --unset' },
    {
      git: ['config [get|set] alias.* …'],
      why: 'wn has no aliases',
      hint: say`make one in your shell, such as: ${shell`alias wst="${commandName('status')}"`}`,
    },
    {
      git: [
        'config [get|set] core.editor|diff.tool|diff.guitool|merge.tool|difftool.*|mergetool.* …',
      ],
      why: 'wn reads Git’s own settings for the editor and for tools',
      hint: 'use git config with the same words; without Git, set EDITOR in your shell',
    },
    {
      git: ['config [get|set] core.pager …'],
      why: 'wn takes the pager from the environment',
      hint: 'set PAGER in your shell',
    },
    {
      git: [
        'config [get|set] pull.*|push.*|init.*|merge.*|diff.*|color.*|credential.*|branch.*|remote.* …',
        'config [get|set] core.autocrlf|core.filemode|core.fileMode|core.ignorecase …',
      ],
      why: 'wn doesn’t have this setting of Git’s',
      hint: say`to list its own: ${wn('config')}`,
    },
    {
      git: ['submodule …', 'subtree …'],
      why: 'wn has no submodules',
      hint: say`keep the other workspace in a folder beside this one: ${wn('clone', ['ADDRESS', 'DIR'])}`,
    },
    {
      git: ['sparse-checkout …'],
      why: 'a setting chooses the folders of a copy',
      hint: say`to have only one here: ${wn('config', ['receive.only', 'FOLDER'])}`,
    },
    {
      git: ['lfs …'],
      why: 'wn stores large files by itself',
      hint: say`to commit one above the limit: ${wn('commit', [asTyped('PATH')], { force: true })}`,
    },
    { git: ['count-objects …'], runs: 'stats' },
    { git: ['prune', 'repack …'], runs: 'gc' },
    { git: ['version'], runs: 'help --version' },
  ],
};

export const GIT_FLAGS: readonly GitFlags[] = [
  {
    commands: 'init clone',
    flags: '--bare --mirror --shared',
    hint: say`any copy can be the hub; to make one, run in the workspace: ${wn('clone', [workspacePath(''), 'HOST:DIR'])}`,
  },
  {
    commands: 'init clone',
    flags: '-b --branch --initial-branch --single-branch --recursive --recurse-submodules',
    hint: `${NO_BRANCHES} or submodules; leave the flag out`,
  },
  {
    commands: 'clone',
    flags: '--depth --shallow-since --filter --sparse',
    hint: 'a copy has the whole history; to leave out large folders, add --without FOLDER',
  },
  {
    commands: 'commit',
    flags: '--amend --fixup --squash',
    hint: say`a commit’s message stays as it is; to add changes, commit again: ${wn('commit')}`,
  },
  {
    commands: 'commit',
    flags: '--allow-empty',
    hint: say`wn makes no empty commits; to mark this state: ${wn('tag', ['NAME'], { m: 'TEXT' })}`,
  },
  {
    commands: 'commit restore',
    flags: '-p --patch --interactive',
    hint: `${NO_STAGING}, and takes whole files; name the files instead`,
  },
  {
    commands: 'commit',
    flags: '--dry-run',
    hint: say`to see what a commit would take: ${wn('status')}`,
  },
  {
    commands: 'commit',
    flags: '-s --signoff -S --gpg-sign --no-gpg-sign --author --date',
    hint: 'each commit has the device’s name, time and signature; leave the flag out',
  },
  {
    commands: 'rev-parse',
    flags: '--abbrev-ref --symbolic-full-name --git-dir',
    hint: say`${NO_BRANCHES}; for the workspace’s folder: ${wn('rev-parse', { 'show-toplevel': true })}`,
  },
  {
    commands: 'restore',
    flags: '--ours --theirs',
    hint: say`to see both versions and choose: ${wn('conflicts')}`,
  },
  {
    commands: 'status',
    flags: '--porcelain-v2',
    hint: say`for scripts: ${wn('status', { porcelain: true })}, or ${wn('status', { json: true })}`,
  },
  {
    commands: 'difftool',
    flags: '--tool-help',
    hint: say`to list the tools: ${shell`git difftool --tool-help`}`,
  },
  { commands: 'status', flags: '-v', hint: say`to see the changed lines: ${wn('diff')}` },
  {
    commands: 'rm',
    flags: '--cached',
    hint: 'put the name into .wnignore: the file then stops syncing, and stays on each device',
  },
  {
    commands: 'rm mv',
    flags: '-n --dry-run',
    hint: say`to see the files first: ${wn('list', ['PATH'])}`,
  },
  {
    commands: 'mv',
    flags: '-f',
    hint: say`${commandName('mv')} replaces nothing; first delete the target: ${wn('rm', [asTyped('PATH')])}`,
  },
  {
    commands: 'tag',
    flags: '-n --sort --contains --points-at --format',
    hint: say`at a terminal, ${wn('tag')} lists times and messages, too; for scripts: ${wn('tag', { json: true })}`,
  },
  {
    commands: 'tag',
    flags: '-v --verify',
    hint: say`wn checks each signature on arrival; to check the files: ${wn('tag', { show: true }, ['NAME'])}`,
  },
  {
    commands: 'config',
    flags: '--global --local --system -e --edit --add --show-origin',
    hint: say`each setting belongs to this copy or to the device, and Git’s don’t apply; to list them: ${wn('config')}`,
  },
];

/** Git's flags with an optional value, which wn's parser can't declare, and wn's words for each. */
export const GIT_FLAG_SYNONYMS: Readonly<Record<string, ReadonlyMap<string, readonly string[]>>> = {
  status: new Map([
    ['--porcelain=v1', ['--porcelain']],
    ['--porcelain=1', ['--porcelain']],
    // The parser would take the value for a path.
    ['--porcelain=v2', ['--porcelain-v2']],
    ['--porcelain=2', ['--porcelain-v2']],
    ['--ignored=matching', ['--ignored']],
    ['--ignored=traditional', ['--ignored']],
    ['-uno', ['--no-untracked']],
    ['--untracked-files=no', ['--no-untracked']],
    ...[
      '-u',
      '-uall',
      '-unormal',
      '--long',
      '--untracked-files',
      '--untracked-files=all',
      '--untracked-files=normal',
    ].map((flag): [string, string[]] => [flag, []]),
  ]),
};
