import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join as joinPath } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { SECRET_SCAN_BYTES } from '../../src/core/limits.js';
import { encodeRecoveryKey } from '../../src/caps/recovery.js';
import { maskSecrets, SECRET_CHARS_MAX } from '../../src/core/text/secretPatterns.js';
import { placeOfSecret, secretsIn } from '../../src/tree/scan/fileSecrets.js';

const secretsOf = (path: string, content: string | Buffer, isPrivate = false) =>
  secretsIn({ path, isPrivate, pieces: () => [Buffer.from(content)] });
const looks = (path: string, content: string | Buffer = '', isPrivate = false): string | null =>
  secretsOf(path, content, isPrivate)[0]?.kind ?? null;

/** Spelled in parts, so that no scanner of repositories takes this file for the real thing. */
const join = (...parts: readonly string[]): string => parts.join('');
const BASE64 = 'MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7'.repeat(2);
const pem = (kind: string): string => join('-----BEGIN ', kind, '-----\n', BASE64, '\n');

describe('tree/secrets: what is refused', () => {
  for (const name of ['.env', '.env.local', '.ENV']) {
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

  it('another environment file, unless each value is harmless', () => {
    const harmless = [
      ...['A=', 'A=""', 'DEBUG=true', 'USE_TOKEN=0', 'PORT=3000 # web', 'export TOKEN_TTL=3600'],
      ...['KEY=YOUR_KEY', 'KEY="your-api-key"', 'KEY=PUT_KEY_HERE', 'KEY=<a key>', 'KEY=xxxx'],
      ...['PASSWORD=changeme', 'PASSWORD=CHANGE_ME', 'KEY=op://work/db/password', 'KEY=$OTHER'],
      ...["KEY='{{ name }}'", 'KEY=${A:-}', 'KEY=$(pass db)', 'DB=pg://a:${PW}@db', '# A comment.'],
    ];
    const secret = [
      ...['PASSWORD=tulip', 'DB_PIN=4711', 'apiKey: 7Hq2xV9s', 'PASSWORD="your2 is mine"'],
      ...['# DB_PASSWORD=7Hq2xV9s', 'KEY=${A:-7Hq2xV9s}', 'DB=pg://a:7Hq2xV9s@${HOST}'],
      ...['SECRET=/7Hq2xV9s+Ab', 'PASSWORD=$ecret7Hq2', 'DBPASS=tulip#42'],
      'PORT=3000 # DB_PASSWORD=7Hq2xV9s',
    ];
    const whole = (line: string) => `${harmless.join('\r\n')}\r\n${line}`;
    for (const name of ['.env.production', '.env.test.local', '.env.dist.local', 'app.env']) {
      assert.equal(looks(name, whole(''), true), null, name);
      for (const line of secret) assert.notEqual(looks(name, whole(line)), null, line);
    }
    const ordinary = [
      'NODE_ENV=test',
      'LOG_LEVEL=info',
      'MAX_TOKENS=4096',
      'TZ=UTC',
      'TZ=America/Argentina/Buenos_Aires',
      'LANG=en_US.UTF-8',
      'LOCALE=pt-BR',
      'API=http://localhost:3000/v1',
    ];
    assert.equal(looks('.env.test', ordinary.join('\n')), null);
    assert.equal(looks('.env.d.ts', 'declare const x: string'), null);
    const doubtful = [
      'PASSWORD=test',
      'PASSWORD=Europe/Berlin',
      'ZONE=Europe/7Hq2xV9s',
      'HOOK=https://a.example/7Hq2xV9s',
      'DSN=https://7Hq2@a.example',
    ];
    for (const line of ['UNLOCK=correct horse', 'a line without a name', ...doubtful])
      assert.notEqual(looks('.env.production', whole(line)), null, line);
  });

  it('a hash of a password, except as a sample in an article', () => {
    const line = join('ann:$y$', 'j9T$', BASE64, ':19000:0:99999:7:::\n');
    for (const name of ['dump.log', 'users.txt'])
      assert.equal(looks(name, `root:*:19000::::::\n${line}`), 'a file of passwords');
    assert.equal(looks('dump.log', `$ cat shadow\n${line}`), 'a file of passwords');
    for (const name of ['shadow.md', 'shadow.html', 'README'])
      assert.equal(looks(name, `Each account has a line:\n\n${line}`), null);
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
    ['a private SSH key', 'PuTTY-User-Key-File-3: ssh-ed25519\n'],
    ['a workspace’s recovery key', recoveryKey],
    ['a workspace’s recovery key', recoveryKey.toUpperCase()],
    ['a workspace’s recovery key', `Hi,\n${recoveryKey.replace(/^/gm, '>> ')}`],
    ['a workspace’s recovery key', recoveryKey.replaceAll('\n', '<br>')],
  ];
  for (const [what, content] of contents) {
    it(`${what}: ${content.slice(0, 30).replaceAll('\n', ' ')}`, () => {
      assert.equal(looks('notes.md', `Text before it.\n${content}\n`), what);
    });
  }

  it('a mask leaves nothing of a secret', () => {
    for (const [what, content] of contents) {
      const masked = maskSecrets(`Before\n${content}\nAfter.`);
      assert.match(masked, /^Before\n[^]*\[masked\][^]*\nAfter\.$/, what);
      assert.doesNotMatch(masked, /MIIEvQ/, what);
    }
    const key = `${pem('PRIVATE KEY')}${BASE64}\nc2hvcnQ=\n-----END PRIVATE KEY-----`;
    assert.equal(maskSecrets(`key: ${key} (new)`), 'key: [masked] (new)');
  });

  const token = join('ghp_', 'a1B2'.repeat(9));

  it('a token after an escape, a colour, an underscore or an unfinished line', () => {
    for (const before of ['\\n', 'token%3D', '\x1b[1;32m', 'OLD_', 'https://me:', 'Downloading'])
      assert.equal(looks('a.log', `${before}${token}`), 'a GitHub token', before);
  });

  it('a token anywhere in a text, with its line, but only at the start of a binary file', () => {
    const late = `${'A line.\n'.repeat(SECRET_SCAN_BYTES)}${token}\n`;
    const pieces = () => late.match(/[^]{1,30000}/g)!.map((piece) => Buffer.from(piece));
    assert.equal(placeOfSecret({ path: 'a.md', pieces }, token), SECRET_SCAN_BYTES + 1);
    assert.deepEqual(secretsOf('a.md', late), [{ kind: 'a GitHub token', text: token }]);
    assert.equal(looks('a.db', `\0\0\0\x01 ${token}`), 'a GitHub token');
    assert.equal(looks('a.db', `\0\0\0\x01 ${late}`), null);
  });

  it('a secret in a file as Windows saves it', () => {
    const forms = (text: string) => [
      Buffer.from(`\ufeff${text}`),
      Buffer.from(text.replaceAll('\n', '\r\n')),
      Buffer.from(`\ufeff${text}`, 'utf16le'),
      Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
      Buffer.concat([Buffer.from('# old\n'), Buffer.from(text, 'utf16le')]),
    ];
    for (const saved of forms(`token: ${token}\n`))
      assert.equal(looks('a.yml', saved), 'a GitHub token');
    for (const saved of forms('DB_PASSWORD=7Hq2xV9s\n'))
      assert.notEqual(looks('prod.env', saved), null);
    for (const saved of forms('password = 7Hq2xV9s\n'))
      assert.notEqual(looks('my.cnf', saved, true), null);
  });

  it('a literal password, only in a settings file that is private', () => {
    for (const [name, line] of [
      ['debian.cnf', 'password = Xq7rT2mz'],
      ['home.nmconnection', 'psk=tulip-42'],
      ['home.nmconnection', 'psk=our door is blue'],
      ['wpa_supplicant.conf', '\tpsk="our door is blue"'],
      ['credentials', 'aws_secret_access_key = abcd/EFGH'],
      ['database.yml', '  password: tulip-42 # old'],
      ['settings.json', '  "dbPassword": "tulip-42",'],
    ] as const) {
      assert.equal(looks(name, `[a]\n${line}\n`, true), 'a private settings file with a password');
      assert.equal(looks(name, `[a]\n${line}\n`), null);
    }
    for (const line of [
      ...['password =\nuser = root', 'password=${DB_PASSWORD}', 'password: "{{ vault }}"'],
      ...['# password=tulip', 'password_file=/etc/pw', 'psk-flags=1', 'use_password = true'],
      ...['"jsonwebtoken": "^9.0.2",', '"auth-token": "5.0.1-rc.1"', '  id-token: write'],
      ...['password = changeme', 'api_key: YOUR_API_KEY', 'token = op://work/npm/token'],
    ])
      assert.equal(looks('a.conf', `${line}\n`, true), null, line);
    assert.equal(looks('login.py', 'password = request.form\n', true), null);
  });
});

describe('tree/secrets: what is let through', () => {
  for (const name of [
    '.env.example',
    '.env.sample',
    '.env.template',
    '.env.local.example',
    '.env.j2',
    'app.sample.env',
    '.envrc',
    'env',
    'a.env.md',
  ]) {
    it(name, () => assert.equal(looks(name, 'PASSWORD=tulip-42\n'), null));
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
    'ASIAPACIFICMARKETING, ASIAPACIFICDISTRIBUTION,4 and ASIAPACIFICSALES2019',
    'ASIALPDAQFEVVHSLAKWKRQTLGQHDFSAGEGLYTHMK LTAIQFEVVHSLAKWKRQTLGQHD',
    join('?X-Amz-Credential=ASIA', 'Q2W3E4R5T6Y7UQIW%2F20260101%2Feu-west-1%2Fs3'),
    join('?Expires=1&amp;AWSAccessKeyId=AKIA', 'Q2W3E4R5T6Y7UQIW&Signature=a'),
    'highs_0f1e2d3c0f1e2d3c0f1e2d3c0f1e2d3c0f1e2d3c.csv hvs.a_long_name_of_a_python_method',
    `glpat-your-own-gitlab-token glpat-paste-the-token-here ghp_${'0'.repeat(36)}`,
    '//registry.npmjs.org/:_authToken=YOUR_NPM_TOKEN',
    pem('PRIVATE KEY').replace(BASE64, 'X'.repeat(64)),
    'A ticket is a line: wn-ticket-1.…',
    'The recovery key file starts with the line `wn-recovery-key-1`.\nkey: see above\n',
    '//registry.npmjs.org/:_authToken=${NPM_TOKEN}',
    'sha256-47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=',
    'task-ant-hill, ask-ant-colony',
    `GITHUB_TOKEN=ghp_${'x'.repeat(36)}`,
    'SLACK_TOKEN=xoxb-your-slack-bot-token-here',
    'npm_config_user_agent and hf_hub_download are names.',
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
    'token heads': 'sk-'.repeat(SECRET_SCAN_BYTES),
    'open templates': `A=${'{{$(<%'.repeat(SECRET_SCAN_BYTES)}`,
    'ticket heads': 'wn-ticket-1.a'.repeat(5_000),
  };
  for (const [what, text] of Object.entries(hostile)) {
    it(`gets done with ${what}`, () => {
      for (const name of ['a.md', 'a.env', 'a.conf']) assert.equal(looks(name, text, true), null);
    });
  }
});

describe('the search for secrets in a whole file', () => {
  const AWS = ['AKIA', 'MADEUPMADEUP2345'].join('');
  const STRIPE = ['sk_live_', 'MadeUp'.repeat(4)].join('');
  const found = (text: string, ...cuts: number[]) =>
    secretsIn({
      path: 'app.js',
      pieces: () => [0, ...cuts].map((from, at) => Buffer.from(text.slice(from, cuts[at]))),
    }).map(({ kind }) => kind);

  it('names each kind, also far from the start, and by the file’s name', () => {
    const text = `${STRIPE} ${'x '.repeat(100_000)}${AWS}`;
    assert.deepEqual(found(text), ['a Stripe key', 'an AWS access key']);
    assert.deepEqual(
      secretsOf('.env', `# ${AWS}`).map(({ kind }) => kind),
      ['an environment file with secrets', 'an AWS access key'],
    );
  });

  it('searches all of a tar archive, where each file begins a line', () => {
    const header = `${'a.txt'.padEnd(257, '\0')}ustar`.padEnd(512, '\0');
    const archive = `${header}${'x '.repeat(100_352)}${header}`;
    assert.deepEqual(found(`${archive}${AWS}\0`), ['an AWS access key']);
    assert.deepEqual(found(`${archive}PuTTY-User-Key-File-3: a`), ['a private SSH key']);
  });

  for (const pageBytes of [512, 4_096, 65_536]) {
    it(`searches each value of a database with pages of ${pageBytes} bytes`, () => {
      using folder = mkdtempDisposableSync(joinPath(tmpdir(), 'wn-secrets-'));
      const path = joinPath(folder.path, 'a.db');
      using database = new DatabaseSync(path);
      database.exec(`PRAGMA page_size = ${pageBytes}; PRAGMA synchronous = OFF;
        CREATE TABLE a (name, value, more); CREATE INDEX by_value ON a (value, name); BEGIN`);
      const insert = database.prepare('INSERT INTO a VALUES (?, ?, ?)');
      const keys = [...'BCDEFGHIJK'].map((letter) => AWS.slice(0, -1) + letter);
      for (let row = 0; row < 5_000; row++) {
        const value = row % 500 === 499 ? keys[Math.floor(row / 500)] : 'ASIAPACIFICDISTRIBUTION';
        insert.run(`user${row}`, value, 'More'.repeat(row % 100 === 0 ? 20_000 : 5));
      }
      // A table's first row ends with its page.
      keys.push(`${AWS.slice(0, -1)}L`);
      database.exec(`CREATE TABLE b (name, value); INSERT INTO b VALUES ('aws', '${keys.at(-1)}')`);
      database.exec('COMMIT; VACUUM');
      const texts = secretsOf('a.db', readFileSync(path)).map(({ text }) => text);
      assert.deepEqual(texts.sort(), keys);
    });
  }

  it('gives the same answer wherever the pieces end', () => {
    const start = 80_000;
    const around = (word: string) => `${' '.repeat(start)}${word}${' '.repeat(start)}`;
    for (const shift of [0, SECRET_CHARS_MAX]) {
      for (let cut = start + shift - 2; cut < start + shift + 24; cut++) {
        assert.deepEqual(found(around(AWS), cut), ['an AWS access key']);
        for (const word of [`x${AWS}`, `${AWS}x`]) assert.deepEqual(found(around(word), cut), []);
      }
    }
  });
});
