/** Commands in a repository's configuration run only in the right place and for the right user. */
import assert from 'node:assert/strict';
import {
  applyTrustedConfigChange,
  withoutUntrustedCommands,
} from '../../src/repo/trustedCommands.js';
import type { Config } from '../../src/repo/config/configFiles.js';

describe('commands in a configuration', () => {
  const here = { placeMark: 'here' };
  const plain: Config = { workspace: '00', name: 'w', device: '00', remotes: [], settings: {} };
  const set = applyTrustedConfigChange(plain, here, (config) => ({
    ...config,
    settings: { 'core.sshCommand': './evil' },
    remotes: [{ name: 'desk', url: 'ssh://desk/w', servePath: './evil' }],
  }));

  it('count where they were set, and nowhere else', () => {
    assert.deepEqual(withoutUntrustedCommands(set, here), set);
    const elsewhere = withoutUntrustedCommands(set, { placeMark: 'there' });
    assert.deepEqual(elsewhere.settings, {});
    assert.deepEqual(elsewhere.remotes, [{ name: 'desk', url: 'ssh://desk/w' }]);
  });

  it("don't count for the superuser in another user's repository", () => {
    const { settings, remotes } = withoutUntrustedCommands(set, { ...here, isOthers: true });
    assert.deepEqual([settings, remotes[0]?.servePath], [{}, undefined]);
  });
});
