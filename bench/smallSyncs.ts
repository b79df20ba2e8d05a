/** Syncs of one commit or none, beside Git over the same OpenSSH server. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Remotes } from './remotes.js';

/** Two copies for each program. The methods return how long the user waits, in milliseconds. */
export class SmallSyncs {
  private edits = 0;

  constructor(private readonly remotes: Remotes) {
    remotes.newWorkspace('desk');
    remotes.wn('.', remotes.cloneWords(remotes.url('desk'), 'lap'));
    remotes.wn('lap', ['config', 'core.sshPersist', '0']);
    remotes.git('.', ['init', '-q', '--bare', 'git-desk']);
    remotes.git('.', ['clone', '-q', remotes.url('git-desk'), 'git-lap']);
    writeFileSync(join(remotes.path('git-lap'), 'a.md'), '# A\n');
    remotes.git('git-lap', ['add', 'a.md']);
    remotes.git('git-lap', ['commit', '-qm', 'a']);
    remotes.git('git-lap', ['push', '-qu', 'origin', 'main']);
  }

  sync(remote: string): number {
    return this.remotes.wn('lap', ['sync', remote]).wallMs;
  }

  syncOneCommit(remote: string): number {
    this.remotes.wn('lap', ['set', 'a.md', `edits=${++this.edits}`]);
    return this.sync(remote);
  }

  gitFetch(): number {
    return this.remotes.git('git-lap', ['fetch', '-q']).wallMs;
  }

  gitPushOneCommit(): number {
    const { remotes } = this;
    writeFileSync(join(remotes.path('git-lap'), 'a.md'), `---\nedits: ${++this.edits}\n---\n# A\n`);
    remotes.git('git-lap', ['commit', '-qam', 'n']);
    return remotes.git('git-lap', ['push', '-q']).wallMs;
  }
}
