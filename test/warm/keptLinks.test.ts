import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { OutgoingLink } from '../../src/app/remotes/connect/outgoingLink.js';
import { KeptLinks } from '../../src/app/warm/keptLinks.js';
import type { Context } from '../../src/app/workspace/context.js';
import type { Repository } from '../../src/app/workspace/repository.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';

const SSH = 'ssh://127.0.0.1/notes';

describe('the links that the warm process keeps', () => {
  let home: string;
  let links: KeptLinks;

  /** Begins a command. */
  function attach(variables = {}, settings = {}, cwd = home): void {
    const replica = { config: { settings }, closed: new Promise(() => undefined) };
    const repository = { replica, location: { root: home } } as unknown as Repository;
    const env = { HOME: home, WN_SSH_COMMAND: 'ssh', PATH: `${home}:/usr/bin:/bin`, ...variables };
    links.attach(repository, { cwd, env } as unknown as Context, 600_000);
  }

  /** Makes a link in the current command. */
  async function keep(answers = true) {
    assert.equal(await links.take(SSH), null);
    const link = {
      pings: 0,
      takesSessions: true,
      answersPing: async () => (link.pings++, answers),
      close: () => void (link.takesSessions = false),
    };
    links.keep(SSH, link as unknown as OutgoingLink);
    return link;
  }

  /** Sets what `ssh -G` prints. */
  const configure = (text: string): void => fs.writeFileSync(join(home, 'printed'), text);

  beforeEach(function () {
    [home, links] = [tempFolder(), new KeptLinks()];
    needs(this, 'Linux');
    fs.writeFileSync(join(home, 'ssh'), '#!/bin/sh\ncat "$HOME/printed"\n', { mode: 0o755 });
    configure('hostname old\n');
    attach();
  });
  afterEach(() => removeFolder(home));

  it('must answer one ping in each command', async () => {
    const link = await keep();
    attach({ PWD: '/elsewhere', SHLVL: '2' });
    assert.equal(await links.isAlive(SSH), true);
    assert.equal(await links.take(SSH), link);
    assert.deepEqual([link.pings, await links.take(SSH)], [1, null]);

    const silent = await keep(false);
    attach();
    assert.deepEqual([await links.take(SSH), silent.takesSessions], [null, false]);
  });

  const changes = {
    'a variable': () => attach({ SSH_AUTH_SOCK: '/agent' }),
    'a setting': () => attach({}, { 'core.sshCommand': 'other' }),
    'the host’s address': () => (configure('hostname new\n'), attach()),
    'any other setting of ssh': () => (configure('hostname old\nproxycommand new\n'), attach()),
    'ssh, so that it tells nothing': () => (configure(''), attach()),
  };
  for (const [what, change] of Object.entries(changes)) {
    it(`are closed after a change of ${what}`, async () => {
      const link = await keep();
      change();
      assert.deepEqual([await links.take(SSH), link.takesSessions], [null, false]);
    });
  }

  it('include those by SSH, unless a login is limited or ssh would hold a drive', () => {
    const wanted = (...given: Parameters<typeof attach>) => (attach(...given), links.wants(SSH));
    assert.equal(wanted(), true);
    assert.equal(wanted({}, { 'core.sshPersist': 599 }), false);
    assert.equal(wanted({}, { 'core.sshPersist': 600 }), true);
    const own = { WN_SSH_COMMAND: 'ssh -i key' };
    assert.equal(wanted(own), true);
    assert.equal(wanted(own, {}, '/proc'), false);
    assert.equal(wanted({}, {}, '/proc'), true);
  });

  it('include no folder, and none once the workspace is let go', async () => {
    assert.equal(links.wants(home), false);
    const link = await keep();
    links.close();
    assert.deepEqual([link.takesSessions, links.wants(SSH)], [false, false]);
  });
});
