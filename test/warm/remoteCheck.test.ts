import assert from 'node:assert/strict';
import { showWnAddress } from '../../src/app/remotes/connect/address.js';
import { endpointOrNull } from '../../src/app/remotes/endpoint.js';
import type { KeptLinks } from '../../src/app/warm/keptLinks.js';
import { RemoteCheck } from '../../src/app/warm/needsClient.js';
import type { Context } from '../../src/app/workspace/context.js';
import type { Repository } from '../../src/app/workspace/repository.js';

const [device, workspace] = ['ab'.repeat(32), 'cd'.repeat(32)];
const ANCHOR = showWnAddress({ kind: 'wn', host: 'host.invalid', port: 5000, device, workspace });

describe('a warm command', () => {
  /** Calls nothing: the links are a stand-in, and only OpenSSH can have an open login. */
  async function runsWarmWith(url: string, isLinked = false): Promise<boolean> {
    assert.ok(endpointOrNull(url, '/no/notes'));
    const config = { remotes: [{ name: 'far', url }], settings: { 'core.sshCommand': 'plink' } };
    const replica = { config, strong: { storage: null } };
    const repository = { replica, location: { root: '/no/notes' } } as unknown as Repository;
    const links = { isAlive: async () => isLinked } as unknown as KeptLinks;
    const check = new RemoteCheck({ env: {}, canAsk: false } as Context, repository, links);
    await check.findOpenLogins(null);
    assert.equal(check.whyCold(['other']), null);
    return check.whyCold(null) === null;
  }

  it('may call a folder, an anchor, and a host at which it is logged in', async () => {
    assert.equal(await runsWarmWith('/no/copy'), true);
    assert.equal(await runsWarmWith(ANCHOR), true);
    assert.equal(await runsWarmWith('host.invalid:notes', true), true);
  });

  for (const url of [
    'host.invalid:notes',
    'sftp://host.invalid/notes',
    'git@host.invalid:notes.git',
    'https://host.invalid/notes.git',
    's3://bucket/notes',
  ]) {
    it(`runs cold for ${url}, even without a terminal`, async () =>
      assert.equal(await runsWarmWith(url), false));
  }
});
