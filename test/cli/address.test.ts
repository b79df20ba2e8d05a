/** The parts of an address. test/system/product/ssh.test.ts has refused addresses. */
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import {
  defaultFolderName,
  meansAllLanMembers,
  parseAddress,
  showLanAddress,
  showWnAddress,
  type StorageRemoteAddress,
} from '../../src/app/remotes/connect/address.js';
import { withConfiguredS3Endpoint } from '../../src/app/remotes/connect/storageAddress.js';

const CWD = '/home/me';
const ssh = (user: string | null, host: string, port: number | null, path: string) => ({
  kind: 'ssh',
  user,
  host,
  port,
  path,
});

describe('addresses', () => {
  const cases: readonly (readonly [text: string, address: object])[] = [
    ['/a/b', { kind: 'path', folder: resolve('/a/b') }],
    ['../b', { kind: 'path', folder: resolve('/home/b') }],
    ['./a:b', { kind: 'path', folder: resolve('/home/me/a:b') }],
    ['./-a', { kind: 'path', folder: resolve('/home/me/-a') }],
    [pathToFileURL('/a b').href, { kind: 'path', folder: resolve('/a b') }],
    ['ssh://me@desk/notes', ssh('me', 'desk', null, '/notes')],
    ['SSH://desk:2222/~/notes', ssh(null, 'desk', 2222, '~/notes')],
    ['ssh://desk/~you/notes', ssh(null, 'desk', null, '~you/notes')],
    ['ssh://me@[::1]:22/a%20b', ssh('me', '::1', 22, '/a b')],
    ['me@desk:notes', ssh('me', 'desk', null, 'notes')],
    ['desk:/srv/a b', ssh(null, 'desk', null, '/srv/a b')],
    ['me@[fe80::1%eth0]:n', ssh('me', 'fe80::1%eth0', null, 'n')],
  ];
  const stored: readonly (readonly [text: string, storage: object])[] = [
    [
      'https://me@git.example/a/b.git',
      { kind: 'git-https', url: 'https://me@git.example/a/b.git' },
    ],
    [
      'git@git.example:a/b',
      { ...ssh('git', 'git.example', null, 'a/b'), kind: 'git-ssh', url: 'git@git.example:a/b' },
    ],
    [
      'ssh://desk/~/b.git',
      { ...ssh(null, 'desk', null, '~/b.git'), kind: 'git-ssh', url: 'ssh://desk/~/b.git' },
    ],
    [
      'git+ssh://me@work.example@desk/b',
      {
        ...ssh('me@work.example', 'desk', null, '/b'),
        kind: 'git-ssh',
        url: 'git+ssh://me@work.example@desk/b',
      },
    ],
    [
      'https://git.example/b.git#branches=claude/*',
      { kind: 'git-https', url: 'https://git.example/b.git', branchPrefix: 'claude' },
    ],
    [
      'git@git.example:b#branches=claude/wn',
      {
        ...ssh('git', 'git.example', null, 'b'),
        ...{ kind: 'git-ssh', url: 'git@git.example:b', branchPrefix: 'claude/wn' },
      },
    ],
    ['sftp://me@nas:2222/a/b', { ...ssh('me', 'nas', 2222, '/a/b'), kind: 'sftp' }],
    ['s3://b-1/a/b/', { kind: 's3', bucket: 'b-1', folder: 'a/b', endpoint: null, region: null }],
    [
      's3://b-1?endpoint=https://s3.example&region=x',
      { kind: 's3', bucket: 'b-1', folder: '', endpoint: 'https://s3.example', region: 'x' },
    ],
  ];
  for (const [text, storage] of stored) {
    it(text, () => assert.deepEqual(parseAddress(text, CWD), { kind: 'storage', storage }));
  }
  it('of folders take no branches, and the error shows the way to a bare repository', () => {
    for (const url of ['b.git', 'file:b.git', pathToFileURL(resolve(CWD, 'b.git')).href]) {
      assert.throws(() => parseAddress(`${url}#branches=x`, CWD), {
        code: 'usage',
        hint: /b\.git\.insteadOf.* use the address .?git@local\.invalid:b\.git#branches=x/,
      });
    }
  });
  it('of storages hold no password, and nothing that is unknown', () => {
    const bad = ['https://a:b@git.example/c.git', 'https://git.example', 's3://b?key=x', 's3://B_'];
    for (const text of [
      ...bad,
      'https://git.example/a%0Ahost=b',
      's3://b-1/../c',
      's3://b-1#branches=a',
      ...['', 'a..b', 'a.lock', 'a b', '/a', 'a//b', '-a'].map((bad) => `git@h:a#branches=${bad}`),
      'sftp://nas',
      'sftp://-x/a',
    ]) {
      assert.throws(() => parseAddress(text, CWD), { code: 'usage' }, text);
    }
  });
  it("of a bucket name the service of this device's AWS configuration", () => {
    const env = { HOME: '/nowhere', AWS_ENDPOINT_URL: 'https://s3.example/a&b', AWS_REGION: 'x' };
    const text = withConfiguredS3Endpoint('s3://b-1/a', env);
    assert.equal(text, 's3://b-1/a?endpoint=https://s3.example/a%26b&region=x');
    const { storage } = parseAddress(text, CWD) as StorageRemoteAddress;
    assert.equal(storage.kind === 's3' && storage.endpoint, env.AWS_ENDPOINT_URL);
    assert.equal(withConfiguredS3Endpoint('s3://b-1/a', { HOME: '/nowhere' }), 's3://b-1/a');
  });

  for (const [text, address] of cases) {
    it(text, () => assert.deepEqual(parseAddress(text, CWD), address));
  }

  it('of a listening wn name its device and workspace, and come back as they were', () => {
    const address = {
      kind: 'wn',
      host: '::1',
      port: 5000,
      device: '3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29',
      workspace: '0f'.repeat(32),
    } as const;
    const text = showWnAddress(address);
    assert.match(text, /^wn:\/\/z6Mk\w+@\[::1\]:5000\/\w+$/);
    assert.deepEqual(parseAddress(text, CWD), address);
    for (const bad of [text.replace('z6Mk', 'z6'), text.slice(0, -1), text.replace(/z\w+@/, '')]) {
      assert.throws(() => parseAddress(bad, CWD), { code: 'usage' });
    }
  });

  it('of the local network name a device there, or all', () => {
    const device = '3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29';
    const text = showLanAddress(device);
    assert.match(text, /^mdns:z6Mk\w+$/);
    assert.deepEqual(parseAddress(text, CWD), { kind: 'mdns', device });
    assert.deepEqual(parseAddress('MDNS:', CWD), { kind: 'mdns', device: null });
    assert.deepEqual(['mdns:', 'Mdns:', text].map(meansAllLanMembers), [true, true, false]);
    for (const bad of ['mdns:desk', 'mdns:/notes', `${text}x`, 'mdns://', 'mdns:zzz']) {
      assert.throws(() => parseAddress(bad, CWD), { code: 'usage' });
    }
  });

  it('give a name to a new folder', () => {
    const names = ['/a/b/', 'me@desk:notes', 'ssh://desk/~/'].map((text) =>
      defaultFolderName(parseAddress(text, CWD)),
    );
    assert.deepEqual(names, ['b', 'notes', 'workspace']);
  });
});
