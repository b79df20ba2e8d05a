import assert from 'node:assert/strict';
import { SECRET_SCAN_BYTES } from '../../src/core/limits.js';
import { encodeRecoveryKey } from '../../src/caps/recovery.js';
import {
  allLikelySecrets,
  describeLikelySecret,
  SECRET_CONTENTS,
} from '../../src/tree/scan/secrets.js';

const looks = (path: string, content = ''): string | null =>
  describeLikelySecret(path, Buffer.from(content, 'utf8'));

/** Spelled in parts, so that no scanner of repositories takes this file for the real thing. */
const join = (...parts: readonly string[]): string => parts.join('');
const BASE64 = 'MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7'.repeat(2);
const pem = (kind: string): string => join('-----BEGIN ', kind, '-----\n', BASE64, '\n');

describe('tree/secrets: what is refused', () => {
  for (const name of ['.env', '.env.local', '.ENV.production', '.env.examples']) {
    it(name, () => assert.equal(looks(`a/${name}`), 'an environment file with secrets'));
  }
  for (const name of ['id_rsa', 'id_ed25519', 'id_ecdsa_sk']) {
    it(name, () => assert.equal(looks(`.ssh/${name}`), 'a private SSH key'));
  }
  for (const name of [
    '.netrc',
    '_netrc',
    '.pgpass',
    '.git-credentials',
    'sasl_passwd',
    'sasl_passwd.db',
  ]) {
    it(name, () => assert.equal(looks(name), 'a file of passwords'));
  }
  for (const name of ['a.pfx', 'a.P12', 'passwords.kdbx']) {
    it(name, () => assert.equal(looks(name), 'a key store'));
  }

  it('a usual name only with a fitting content', () => {
    for (const line of [
      'DB_PASSWORD=7Hq2xV9s',
      'export API_KEY="7Hq2xV9s"',
      'DB=pg://a:7Hq2xV9s@db',
    ])
      assert.equal(looks('prod.env', `PORT=1\n${line}\n`), 'an environment file with secrets');
    for (const line of ['LANG=C', 'DB_PASSWORD=${PASSWORD}', 'KEY_FILE=server.key', 'TOKEN='])
      assert.equal(looks('prod.env', `${line}\n`), null);
    assert.equal(looks('example.env', 'DB_PASSWORD=changeme\n'), null);
    for (const name of ['shadow', 'shadow-', 'gshadow', 'security/opasswd'])
      assert.equal(looks(name, 'root:*:19000:0:::\n'), 'a file of passwords');
    assert.equal(looks('krb5.keytab', '\x05\x02\0\0\0G'), 'a key store');
    assert.equal(looks('konsole/default.keytab', '\n\nkeyboard "Default"\n'), null);
    assert.equal(looks('pam.d/shadow', 'auth required pam_unix.so\n'), null);
    assert.equal(looks('kubeconfig', `client-certificate-data: ${btoa(pem('CERTIFICATE'))}`), null);
  });

  const recoveryKey = encodeRecoveryKey({
    ws: 'ab'.repeat(32),
    name: 'x',
    seed: new Uint8Array(32),
  });
  const contents: readonly (readonly [what: string, content: string])[] = [
    ['a private key', pem('PRIVATE KEY')],
    ['a private key', pem('RSA PRIVATE KEY')],
    ['a private key', pem('OPENSSH PRIVATE KEY')],
    ['a private key', JSON.stringify({ key: pem('PRIVATE KEY') })],
    ['a private key', JSON.stringify(JSON.stringify(pem('PRIVATE KEY').replaceAll('\n', '\r\n')))],
    ['a private key', pem('ENCRYPTED PRIVATE KEY').replaceAll('\n', '\r\n')],
    [
      'a private key',
      join('-----BEGIN RSA ', 'PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: x\n\n', BASE64),
    ],
    ['a private key', join('-----BEGIN PGP ', 'PRIVATE KEY BLOCK-----\n\n', BASE64)],
    ['a private key', pem('PRIVATE KEY').replace(/^/gm, ' '.repeat(12))],
    ...['', 'RSA ', 'EC ', 'OPENSSH '].map(
      (kind) => ['a private key', `client-key-data: ${btoa(pem(`${kind}PRIVATE KEY`))}`] as const,
    ),
    ['a key of OpenVPN', join('-----BEGIN OpenVPN ', 'Static key V1-----\n', 'ab12'.repeat(8))],
    ['a key of OpenVPN', pem('OpenVPN tls-crypt-v2 client key')],
    ['a private key of WireGuard', join('PrivateKey = ', BASE64.slice(0, 43), '=')],
    ['a file of passwords', join('ann:$y$', 'j9T$', BASE64, ':19000:0:99999:7:::')],
    ['a file of passwords', join('ann:$apr1$', 'abcdefgh$', BASE64.slice(0, 22))],
    [
      'an OpenAI API key',
      join('sk-proj-', BASE64.slice(0, 58), 'T3Blb', 'kFJ', BASE64.slice(0, 58)),
    ],
    ['a DigitalOcean token', join('dop_', 'v1_', 'ab12'.repeat(16))],
    ['a PyPI token', join('pypi-', 'AgEIcHlwaS5vcmc', BASE64)],
    ['a private SSH key', 'PuTTY-User-Key-File-3: ssh-ed25519\n'],
    ['a private key of age', join('AGE-SECRET-', 'KEY-1', 'Q'.repeat(58))],
    ['a workspace’s recovery key', recoveryKey],
    ['a workspace’s recovery key', recoveryKey.toUpperCase()],
    ['a workspace’s recovery key', `Hi,\n${recoveryKey.replace(/^/gm, '>> ')}`],
    ['a workspace’s recovery key', recoveryKey.replaceAll('\n', '<br>')],
    ['a ticket to a workspace', join('wn join wn-ticket-1.', 'aB3_-'.repeat(10))],
    ['an AWS access key', join('key = AKIA', 'Q2W3E4R5T6Y7U8I9')],
    ['an AWS access key', join('key = ASIA', 'Q2W3E4R5T6Y7U8I9')],
    ['a GitHub token', join('ghp_', 'a1B2'.repeat(9))],
    ['a GitHub token', join('github_pat_', 'a'.repeat(22), '_', 'b'.repeat(59))],
    ['a GitLab token', join('glpat-', 'abcde'.repeat(4))],
    ['a Slack token', join('xoxb-', '123456789012-123456789012-abc')],
    ['a Google API key', join('AIza', 'Sy'.repeat(17), 'x')],
    ['a Stripe key', join('sk_live_', 'a1'.repeat(12))],
    ['an Anthropic API key', join('sk-ant-', 'api03-', 'aB3_-'.repeat(18))],
    ['an npm token', join('npm_', 'a1B2'.repeat(9))],
    ['an npm token', join('//registry.npmjs.org/:_authToken=', '0f0f0f0f-0000')],
  ];
  for (const [what, content] of contents) {
    it(`${what}: ${content.slice(0, 30).replaceAll('\n', ' ')}`, () => {
      assert.equal(looks('notes.md', `Text before it.\n${content}\n`), what);
    });
  }

  it('each pattern has an example above, and what it matches there has its mark', () => {
    for (const [pattern, , mark] of SECRET_CONTENTS) {
      const matches = contents.flatMap(([, content]) => pattern.exec(content)?.[0] ?? []);
      assert.notDeepEqual(matches, [], `no example for ${pattern}`);
      for (const match of matches) assert.match(match, mark);
    }
  });

  it('a token at the end of what is searched, and no further', () => {
    const token = join('ghp_', 'a1B2'.repeat(9));
    const at = SECRET_SCAN_BYTES - token.length - 1;
    assert.equal(looks('a.md', `${' '.repeat(at)}${token}\n`), 'a GitHub token');
    assert.equal(looks('a.md', `${' '.repeat(at + 2)}${token}\n`), null);
  });
});

describe('tree/secrets: what is let through', () => {
  for (const name of [
    '.env.example',
    '.env.sample',
    '.env.template',
    '.envrc',
    'env',
    'a.env.md',
  ]) {
    it(name, () => assert.equal(looks(name), null));
  }
  for (const name of ['id_rsa.pub', 'id_ed25519.pub', 'id.md', 'key.pem', 'netrc']) {
    it(name, () =>
      assert.equal(looks(name, 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI user@host\n'), null),
    );
  }
  const prose = [
    'The file begins with `-----BEGIN PRIVATE KEY-----` and is secret.',
    pem('PUBLIC KEY'),
    pem('CERTIFICATE'),
    'A token looks like ghp_xxxx or github_pat_11ABC, a Slack one like xoxb-…',
    'AKIAIOSFODNN7EXAMPLE is the key of the documentation.',
    'MAKIAQ2W3E4R5T6Y7U8I9 is a serial number.',
    'A ticket is a line: wn-ticket-1.…',
    'The recovery key file starts with the line `wn-recovery-key-1`.\nkey: see above\n',
    '//registry.npmjs.org/:_authToken=${NPM_TOKEN}',
    'sha256-47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=',
    'task-ant-hill, ask-ant-colony',
  ];
  for (const text of prose) {
    it(JSON.stringify(text.slice(0, 50)), () => assert.equal(looks('notes.md', text), null));
  }

  const hostile: Record<string, string> = {
    'empty lines': '\n'.repeat(SECRET_SCAN_BYTES),
    slashes: '//'.repeat(SECRET_SCAN_BYTES / 2),
    'begun keys': '-----BEGIN A A A PRIVATE KEY-----\na: b\n'.repeat(2_000),
    'recovery lines': 'wn-recovery-key-1\n'.repeat(4_000),
    words: 'A'.repeat(SECRET_SCAN_BYTES),
    'ticket heads': 'wn-ticket-1.a'.repeat(5_000),
  };
  for (const [what, text] of Object.entries(hostile)) {
    it(`gets done with ${what}`, () => assert.equal(looks('a.md', text), null));
  }
});

describe('the search for secrets in a whole file', () => {
  const AWS = ['AKIA', 'MADEUPMADEUP0000'].join('');
  const STRIPE = ['sk_live_', 'MadeUp'.repeat(4)].join('');
  const found = (text: string, ...cuts: number[]) =>
    allLikelySecrets(
      'app.js',
      [0, ...cuts].map((from, at) => Buffer.from(text.slice(from, cuts[at]))),
    );

  it('names each kind, also far from the start, and by the file’s name', () => {
    const text = `${STRIPE} ${'x '.repeat(100_000)}${AWS}`;
    assert.deepEqual(found(text), ['an AWS access key', 'a Stripe key']);
    assert.deepEqual(allLikelySecrets('.env', [Buffer.from(AWS)]), [
      'an environment file with secrets',
      'an AWS access key',
    ]);
  });

  it('gives the same answer wherever the pieces end', () => {
    const start = 20_000;
    const around = (word: string) => `${' '.repeat(start)}${word}${' '.repeat(start)}`;
    for (const shift of [0, 4_096]) {
      for (let cut = start + shift - 2; cut < start + shift + 24; cut++) {
        assert.deepEqual(found(around(AWS), cut), ['an AWS access key']);
        for (const word of [`x${AWS}`, `${AWS}X`]) assert.deepEqual(found(around(word), cut), []);
      }
    }
  });
});
