import assert from 'node:assert/strict';
import { endpointOf, endpointOrNull } from '../../src/app/remotes/endpoint.js';

const CWD = '/home/me';
const DEVICE = 'z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK';
const FLAGS = ['canFollow', 'canDecide', 'checksRights', 'needsHistory'] as const;
const PARTS = ['device', 'workspace', 'folder', 'storage', 'mailbox'] as const;

/** The flags that are true, and the parts that are set. */
function traitsOf(url: string): string {
  const endpoint = endpointOf(url, CWD);
  return [...FLAGS, ...PARTS].filter((trait) => endpoint[trait]).join(' ');
}

describe('the table of remotes', () => {
  it('says what each kind can do, and trusts only a proven device', () => {
    const expected = {
      '../notes': 'canDecide checksRights folder',
      'me@desk:notes': 'canFollow canDecide checksRights',
      [`wn://${DEVICE}@desk:5000/${'0'.repeat(26)}`]:
        'canFollow canDecide checksRights device workspace',
      [`wn+relay://relay/${DEVICE}`]: 'canFollow canDecide checksRights device mailbox',
      'mdns:': 'checksRights needsHistory',
      [`mdns:${DEVICE}`]: 'checksRights needsHistory',
      'file:carried': 'storage',
      's3://bucket/notes': 'storage',
      'git@host:me/notes.git': 'storage',
      'sftp://nas/notes': 'storage',
    };
    for (const [url, traits] of Object.entries(expected)) assert.equal(traitsOf(url), traits, url);
  });

  it('has no record for an invalid address', () => {
    assert.throws(() => endpointOf('-oProxyCommand=x:y', CWD), { code: 'usage' });
    assert.equal(endpointOrNull('ftp://host/notes', CWD), null);
  });
});
