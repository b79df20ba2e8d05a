/** Random tokens in the forms that their issuers use. `{a36}` stands for 36 characters of an alphabet. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { maskSecrets, SECRET_FORMS, secretsInText } from '../../src/core/text/secretPatterns.js';

const [DIGITS, CAPITALS] = ['0123456789', 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'];
const ALPHANUMERIC = DIGITS + CAPITALS + CAPITALS.toLowerCase();
const ALPHABETS = {
  d: DIGITS,
  h: `${DIGITS}abcdef`,
  l: DIGITS + CAPITALS.toLowerCase(),
  c: DIGITS + CAPITALS,
  t: `${CAPITALS}234567`,
  a: ALPHANUMERIC,
  u: `${ALPHANUMERIC}_-`,
  b: `${ALPHANUMERIC}+/`,
};
const UUID = '{h8}-{h4}-{h4}-{h4}-{h12}';

const FORMS = {
  'a private key': [
    '-----BEGIN PRIVATE KEY-----\n{b64}\n{b64}\n-----END PRIVATE KEY-----',
    'LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0t{b200}',
  ],
  'a key of OpenVPN': ['-----BEGIN OpenVPN Static key V1-----\n{h32}\n{h32}'],
  'a private key of WireGuard': ['PrivateKey = {b43}='],
  'a file of passwords': ['ann:$y$j9T${a22}${a43}', 'ann:$apr1${a8}${a22}'],
  'a private SSH key': ['PuTTY-User-Key-File-3: ssh-ed25519\n{b64}\nPrivate-MAC: {h64}'],
  'a workspace’s recovery key': ['wn-recovery-key-1\nkey: {l5}-{l5}-{l5}'],
  'a ticket to a workspace': ['wn-ticket-1.{u200}'],
  'a private key of age': ['AGE-SECRET-KEY-1{c58}'],
  'a 1Password token': ['ops_eyJ{b300}'],
  'a 1Password secret key': ['A3-{c6}-{c6}-{c5}-{c5}-{c5}-{c5}', 'A3-{c6}-{c11}-{c5}-{c5}-{c5}'],
  'an Adobe client secret': ['p8e-{a32}'],
  'an Airtable token': ['pat{a14}.{h64}'],
  'an Alibaba access key': ['LTAI5t{a18}'],
  'an Anthropic API key': ['sk-ant-api03-{u93}AA', 'sk-ant-admin01-{u93}AA'],
  'an Artifactory token': ['AKCp{a69}', 'cmVmd{a59}'],
  'an Atlassian token': ['ATATT3xFfGF0{u171}={c8}'],
  'an Authress key': ['sc_{a16}.{a4}.acc_{l12}.{b64}'],
  'an AWS access key': ['AKIA{t16}', 'ASIA{t16}', 'ABIA{t16}'],
  'an AWS Bedrock key': [
    'ABSKQmVkcm9j{b120}',
    'bedrock-api-key-YmVkcm9jay5hbWF6b25hd3MuY29t{b400}',
  ],
  'an Azure client secret': ['{a3}8Q~{u34}', '{a3}7Q~{u31}'],
  'an Azure storage key': ['AccountKey={b86}=='],
  'a Brevo API key': ['xkeysib-{h64}-{a16}'],
  'a Buildkite token': ['bkua_{h40}'],
  'a CircleCI token': ['CCIPAT_{a22}_{h40}'],
  'a ClickHouse key': ['4b1d{a38}'],
  'a Clojars token': ['CLOJARS_{h60}'],
  'a Cloudflare key': ['v1.0-{h24}-{h146}'],
  'a Databricks token': ['dapi{h32}', 'dapi{h32}-2'],
  'a Defined Networking key': ['dnkey-{t26}-{t52}'],
  'a DigitalOcean token': ['dop_v1_{h64}', 'dor_v1_{h64}'],
  'a Discord webhook': ['discord.com/api/webhooks/{d19}/{u68}'],
  'a Docker token': ['dckr_pat_{u27}'],
  'a Doppler token': ['dp.pt.{a43}', 'dp.st.prd.{a43}'],
  'a Dropbox token': ['sl.{u135}'],
  'a Duffel token': ['duffel_live_{u43}'],
  'a Dynatrace token': ['dt0c01.{t24}.{t64}'],
  'an EasyPost key': ['EZAK{a54}'],
  'a Facebook token': ['EAAC{a180}'],
  'a Flutterwave key': ['FLWSECK-{h32}-X'],
  'a Fly.io token': ['fo1_{u43}', 'fm2_{b200}'],
  'a Frame.io token': ['fio-u-{u64}'],
  'a GitHub token': [
    ...['ghp_{a36}', 'gho_{a36}', 'ghr_{a76}', 'ghs_{d6}_eyJ{u100}.{u100}'],
    'github_pat_{a22}_{a59}',
  ],
  'a GitLab token': [
    ...['pat', 'dt', 'rt', 'ft', 'soat'].map((kind) => `gl${kind}-{u20}`),
    ...['glpat-{u48}.01.{l9}', 'glcbt-{a2}_{u20}', 'glptt-{h40}', 'glagent-{u50}', 'gloas-{h64}'],
    ...['GR1348941{u20}', '_gitlab_session={h32}'],
  ],
  'a Google API key': ['AIzaSy{u33}'],
  'a Google client secret': ['GOCSPX-{u28}'],
  'a Google access token': ['ya29.{u180}'],
  'a Grafana token': ['glc_eyJ{b120}', 'glsa_{a32}_{h8}', 'eyJrIjoi{a80}'],
  'a Groq API key': ['gsk_{a52}'],
  'a Harness key': ['pat.{u22}.{h24}.{a20}'],
  'a Heroku token': ['HRKU-AA{u58}', `HRKU-${UUID}`],
  'a Hugging Face token': ['hf_{a34}', 'api_org_{a34}'],
  'an Infracost key': ['ico-{a32}'],
  'an Intra42 client secret': ['s-s4t2ud-{h64}'],
  'a Linear API key': ['lin_api_{a40}'],
  'a MaxMind key': ['{a6}_{a29}_mmk'],
  'a Netlify token': ['nfp_{a36}'],
  'a Notion token': ['ntn_{d11}{a35}'],
  'an npm token': ['npm_{a36}', `:_authToken=${UUID}`],
  'an Octopus key': ['API-{c26}', 'API-{c31}'],
  'an OpenAI API key': ['sk-proj-{u74}T3BlbkFJ{u74}', 'sk-{a20}T3BlbkFJ{a20}'],
  'an OpenRouter API key': ['sk-or-v1-{h64}'],
  'an OpenShift token': ['sha256~{u43}'],
  'a Perplexity API key': ['pplx-{a48}'],
  'a Plaid token': [`access-production-${UUID}`],
  'a PlanetScale token': ['pscale_pw_{u43}', 'pscale_tkn_{u43}'],
  'a Postman API key': ['PMAK-{h24}-{h34}'],
  'a Prefect key': ['pnu_{a36}'],
  'a Pulumi token': ['pul-{h40}'],
  'a PyPI token': ['pypi-AgEIcHlwaS5vcmc{u150}'],
  'a ReadMe key': ['rdme_{l70}'],
  'a RubyGems API key': ['rubygems_{h48}'],
  'a Scalingo token': ['tk-us-{u48}'],
  'a SendGrid API key': ['SG.{u22}.{u43}'],
  'a Sentry token': ['sntryu_{h64}', 'sntrys_eyJpYXQiO{b100}_{b43}'],
  'a SettleMint token': ['sm_pat_{a16}'],
  'a Shippo token': ['shippo_live_{h40}'],
  'a Shopify token': ['shpat_{h32}'],
  'a Slack token': ['xoxb-{d12}-{d13}-{a24}', 'xapp-1-A{c10}-{d13}-{h64}'],
  'a Slack webhook': ['hooks.slack.com/services/T{c8}/B{c10}/{a24}'],
  'a Sourcegraph token': ['sgp_{h40}', 'sgp_{h16}_{h40}'],
  'a Square token': ['sq0atp-{u22}', 'sq0csp-{u43}'],
  'a Stripe key': ['sk_live_{a24}', 'rk_live_{a99}'],
  'a Supabase key': ['sbp_{h40}', 'sb_secret_{u31}'],
  'a Tailscale key': ['tskey-auth-k{a10}CNTRL-{a32}'],
  'a Teams webhook': [
    `.webhook.office.com/webhookb2/${UUID}@${UUID}/IncomingWebhook/{h32}/${UUID}`,
  ],
  'a Telegram bot token': ['{d10}:AA{u33}'],
  'a Terraform token': ['{a14}.atlasv1.{a67}'],
  'a Twilio key': ['SK{h32}'],
  'a Typeform token': ['tfp_{a44}_{a14}'],
  'a Vault token': ['hvs.{a24}', 'hvs.CAES{u91}', 'hvb.AAAAAQ{u140}'],
};

function tokenOf(form, seed) {
  const random = createHash('shake256', { outputLength: 512 }).update(`${form} ${seed}`).digest();
  let at = 0;
  return form.replace(/\{([a-z])(\d+)\}/g, (_, name, length) =>
    Array.from(
      random.subarray(at, (at += Number(length))),
      (byte) => ALPHABETS[name][byte % ALPHABETS[name].length],
    ).join(''),
  );
}

const LINES = ['Use § for that.', 'export KEY="§"', '{"key":"§","a":1}', '| a | `§` |', 'KEY=§'];
const BEGINS_LINE = /WireGuard|file of passwords|private SSH key/;

describe('1,000 random tokens of each form', () => {
  for (const [kind, forms] of Object.entries(FORMS)) {
    it(`are found and masked, alone and in a line: ${kind}`, () => {
      for (const form of forms)
        for (let seed = 0; seed < 1_000; seed++) {
          const token = tokenOf(form, seed);
          const line = BEGINS_LINE.test(kind) ? 'Before.\n§ # old' : LINES[seed % LINES.length];
          const text = line.replace('§', () => token);
          const found = [token, text].map((each) => secretsInText(each).map((one) => one.kind));
          assert.deepEqual(found, [[kind], [kind]], text);
          assert.equal(maskSecrets(text), line.replace('§', '[masked]'));
        }
    });
  }

  it('cover each rule', () => {
    for (const [kind, start, rest] of SECRET_FORMS) {
      const whole = new RegExp(start.source + rest.source, 'm');
      assert.ok(
        FORMS[kind]?.some((form) => whole.test(tokenOf(form, 0))),
        `${whole}`,
      );
    }
  });

  it('count as an AWS key wherever no link is signed with them', () => {
    for (const line of ['AWSAccessKeyId=§', 's3://§:secret@bucket', '§/secret', 'ann,§,secret'])
      assert.equal(secretsInText(line.replace('§', tokenOf('AKIA{t16}', 0))).length, 1, line);
  });
});
