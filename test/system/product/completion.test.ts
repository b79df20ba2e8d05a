/** Presses Tab and Enter in real shells, and checks the last argument that the program gets. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SHELLS, type Shell } from '../../../src/cli/help/completion.js';
import { Device, discard, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';
import { needsShellWindow, ShellWindow } from '../support/shellWindow.js';

const DEVICE = "Ann's $(pc): 1";
const SPY = `wn() { if [ "$1" = completion ]; then command wn "$@"; else echo "got<\${@: -1}>"; fi; }`;
const START: Readonly<Record<Shell, readonly [command: string, file: string, text: string]>> = {
  bash: ['bash', '.bashrc', `${SPY}; PS1='ready> '; source <(wn completion bash)`],
  zsh: [
    'zsh -d',
    '.zshrc',
    `${SPY}; PS1='ready> '; wn completion zsh > ~/_wn; fpath+=~; autoload compinit; compinit -u`,
  ],
  fish: [
    'fish --no-config -C "source ~/start.fish"',
    'start.fish',
    `function wn; if test $argv[1] = completion; command wn $argv; else; echo "got<$argv[-1]>"; end; end
    function fish_prompt; echo 'ready> '; end; fish_default_key_bindings; wn completion fish | source`,
  ],
};

describe('Tab', () => {
  let home: string;
  let desk: Device;

  before(async function () {
    home = scratch();
    needsShellWindow(this);
    desk = new Device(join(home, 'desk'), 'desk');
    mkdirSync(join(desk.root, 'team notes'), { recursive: true });
    desk.write('team notes/plan.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit', '-m', 'start']);
    await desk.json(['tag', 'v1.0']);
    await desk.json(['member', 'init', '--name', 'annika', '--yes']);
    await desk.json(['device', 'rename', DEVICE]);
    await desk.json(['remote', 'add', 'stick', `file:${join(home, 'drive')}`]);
  });
  after(() => discard(home));

  for (const shell of SHELLS) {
    it(`completes paths and names in ${shell}`, async function () {
      if (spawnSync(shell, ['--version']).error) skip(this, `${shell} is not installed`);
      const expected = {
        'wn comm': 'commit',
        'wn log team\tp': 'team notes/plan.md',
        'wn log "team notes/p': 'team notes/plan.md',
        'wn checkout team\tp': 'team notes/plan.md',
        'wn commit --file=team\tp': '--file=team notes/plan.md',
        'wn -C ~/des': desk.root,
        'wn help cro': 'cron',
        'wn push ': 'stick',
        'wn restore --at=v': '--at=v1.0',
        'wn member remove ': 'annika',
        'wn log --author A': DEVICE,
        'wn device revoke "A': DEVICE,
        // This leaves the workspace, so that the last line depends on -C.
        "cd; wn device revoke Ann\\'s\\ ": DEVICE,
        'wn -C ~/desk tag v': 'v1.0',
      };
      const [command, file, text] = START[shell];
      writeFileSync(join(home, file), `${text}\n`);
      const window = new ShellWindow(desk, home);
      try {
        await window.run(`exec ${command}`);
        for (const [typed, word] of Object.entries(expected)) {
          await window.shows(/ready> /);
          window.type(`${typed}\t\n`);
          assert.equal((await window.shows(/got<(.*?)\/?>/))[1], word, typed);
        }
      } finally {
        await window.close();
      }
    });
  }
});
