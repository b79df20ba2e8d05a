import assert from 'node:assert/strict';
import { SECRET_SCAN_BYTES } from '../../src/core/limits.js';
import { encodeRecoveryKey } from '../../src/caps/recovery.js';
import { maskSecrets, SECRET_CHARS_MAX, SECRET_FORMS } from '../../src/core/text/secretPatterns.js';
import { lineOfSecret, secretsIn } from '../../src/tree/scan/fileSecrets.js';
import { SecretCheck } from '../../src/tree/scan/secretCheck.js';

const secretsOf = (path: string, content: string | Buffer, isPrivate = false) =>
  secretsIn({ path, isPrivate, pieces: () => [Buffer.from(content)] });
const looks = (path: string, content: string | Buffer = '', isPrivate = false): string | null =>
  secretsOf(path, content, isPrivate)[0]?.kind ?? null;

/** Spelled in parts, so that no scanner of repositories takes this file for the real thing. */
const join = (...parts: readonly string[]): string => parts.join('');
const BASE64 = 'MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7'.repeat(2);
const HEX = '0f1e2d3c'.repeat(8);
const WORD = BASE64.slice(0, 48);
const pem = (kind: string): string => join('-----BEGIN ', kind, '-----\n', BASE64, '\n');

describe('tree/secrets: renewed keys', () => {
  it('share one reading of the refused secrets', () => {
    const read: string[] = [];
    const storage = { readSync: (path: string) => (read.push(path), null) };
    const settings = { config: { settings: {} }, ports: { storage } };
    const check = new SecretCheck({ settings, committed: null });
    const withKey = (number: number) => ({
      path: 'a.conf',
      pieces: () => [Buffer.from(join('npm', '_', WORD, `${number}\n`))],
    });
    for (const number of [1, 2, 3])
      assert.equal(
        check.inContent(withKey(number), () => [withKey(0)]),
        null,
      );
    assert.deepEqual(read, ['tree/refused-secrets.json']);
  });
});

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
    ['a Slack webhook', join('https://hooks.slack.', 'com/services/T0AAAAAAA/B0AAAAAAA/', WORD)],
    ['a Discord webhook', join('https://discord.', 'com/api/webhooks/123456789012345678/', BASE64)],
    ['an Azure storage key', join('AccountName=a;Account', 'Key=', BASE64.slice(0, 86), '==')],
    ['a 1Password token', join('ops_', 'eyJ', BASE64)],
    ['an Airtable token', join('pat', WORD.slice(0, 14), '.', HEX)],
    ['an Atlassian token', join('ATATT3', 'xFfGF0', BASE64)],
    ['an AWS Bedrock key', join('ABSK', 'QmVkcm9j', BASE64)],
    ['an Azure client secret', join('abc8', 'Q~', WORD.slice(0, 34))],
    ['a Buildkite token', join('bkua', '_', HEX.slice(0, 40))],
    ['a CircleCI token', join('CCIPAT', '_', WORD.slice(0, 22), '_', HEX.slice(0, 40))],
    ['a Docker token', join('dckr_', 'pat_', WORD.slice(0, 27))],
    ['a Doppler token', join('dp.', 'st.prd.', WORD)],
    ['a Fly.io token', join('FlyV1 fm2', '_', BASE64)],
    ['a GitHub token', join('ghp_', WORD)],
    ['a GitHub token', join('ghs_', '123456_eyJ', WORD, '.', WORD)],
    ['a GitLab token', join('glpat-', WORD, '.01.171a2b3c4')],
    ...['dt', 'rt', 'cbt', 'ptt', 'agent', 'oas'].map(
      (kind) => ['a GitLab token', join('gl', kind, '-', WORD)] as const,
    ),
    ['a Google client secret', join('GOCSPX', '-', WORD.slice(0, 28))],
    ['a Google access token', join('ya29', '.', BASE64)],
    ['a Grafana token', join('glsa', '_', WORD.slice(0, 32), '_0f1e2d3c')],
    ['a Groq API key', join('gsk', '_', BASE64.slice(0, 52))],
    ['a Heroku token', join('HRKU', '-AA', BASE64.slice(0, 58))],
    ['a Hugging Face token', join('hf', '_', WORD.slice(0, 34))],
    ['a Linear API key', join('lin_', 'api_', WORD.slice(0, 40))],
    ['a Netlify token', join('nfp', '_', WORD.slice(0, 36))],
    ['a Notion token', join('ntn', '_12345678901', WORD.slice(0, 35))],
    ['an OpenAI API key', join('sk-', WORD.slice(0, 20), 'T3Blb', 'kFJ', WORD.slice(0, 20))],
    ['an OpenRouter API key', join('sk-or-', 'v1-', HEX)],
    ['an OpenShift token', join('sha256', '~', WORD.slice(0, 43))],
    ['a Perplexity API key', join('pplx', '-', WORD)],
    ['a PlanetScale token', join('pscale_', 'pw_', WORD)],
    ['a Postman API key', join('PMAK', '-', HEX.slice(0, 24), '-', HEX.slice(0, 34))],
    ['a Pulumi token', join('pul', '-', HEX.slice(0, 40))],
    ['a RubyGems API key', join('rubygems', '_', HEX.slice(0, 48))],
    ['a SendGrid API key', join('SG', '.', WORD.slice(0, 22), '.', WORD.slice(0, 43))],
    ['a Sentry token', join('sntryu', '_', HEX)],
    ['a Shopify token', join('shpat', '_', HEX.slice(0, 32))],
    ['a Slack token', join('xapp', '-1-A0123456789-123456789-', HEX)],
    ['a Stripe key', join('rk_', 'live_', BASE64.slice(0, 99))],
    ['a Supabase key', join('sbp', '_', HEX.slice(0, 40))],
    ['a Tailscale key', join('tskey-', 'auth-kAbCdE1CNTRL-', WORD.slice(0, 32))],
    ['a Telegram bot token', join('https://api.example/bot1234567890', ':AA', WORD.slice(0, 33))],
    ['a Terraform token', join(WORD.slice(0, 14), '.atlas', 'v1.', BASE64.slice(0, 67))],
    ['a Vault token', join('hvs', '.', BASE64.slice(0, 95))],
  ];
  for (const [what, content] of contents) {
    it(`${what}: ${content.slice(0, 30).replaceAll('\n', ' ')}`, () => {
      assert.equal(looks('notes.md', `Text before it.\n${content}\n`), what);
    });
  }

  it('each form has an example above', () => {
    for (const [kind, start, rest] of SECRET_FORMS) {
      const whole = new RegExp(start.source + rest.source, 'm');
      assert.ok(
        contents.some(([what, text]) => what === kind && whole.test(text)),
        `${whole}`,
      );
    }
  });

  it('a mask leaves nothing of a secret', () => {
    for (const [what, content] of contents) {
      const masked = maskSecrets(`Before\n${content}\nAfter.`);
      assert.match(masked, /^Before\n[^]*\[masked\][^]*\nAfter\.$/, what);
      assert.doesNotMatch(masked, /MIIEvQ|0f1e2d3c|a1B2/, what);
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
    assert.equal(lineOfSecret({ path: 'a.md', pieces }, token), SECRET_SCAN_BYTES + 1);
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
    secretsIn({
      path: 'app.js',
      pieces: () => [0, ...cuts].map((from, at) => Buffer.from(text.slice(from, cuts[at]))),
    }).map(({ kind }) => kind);

  it('names each kind, also far from the start, and by the file’s name', () => {
    const text = `${STRIPE} ${'x '.repeat(100_000)}${AWS}`;
    assert.deepEqual(found(text), ['a Stripe key', 'an AWS access key']);
    assert.deepEqual(
      secretsOf('.env', AWS).map(({ kind }) => kind),
      ['an environment file with secrets', 'an AWS access key'],
    );
  });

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
