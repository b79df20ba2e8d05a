/**
 * Finds keys and tokens in a text. Each form needs enough of a real secret that a mention in prose
 * doesn't match. A token with a long prefix has a least length, because its issuer may lengthen it. A
 * short prefix also begins ordinary words, so it needs the issuer's alphabet and exact length.
 */
import { memoize } from '../collections.js';
import { couldBeSecret, PLACEHOLDER_WORD } from './secretValues.js';

/**
 * A secret is a match of `start` and then of `rest`, which have no flags. `start` has no capturing
 * groups, and matches where no other start does. It ends in a literal character that is rare in texts,
 * best one that another form ends in. A group `value` in `rest` is judged like the value of a setting.
 */
type SecretForm = readonly [kind: string, start: RegExp, rest: RegExp];

/** Sites with Firebase or Maps must publish such a key. */
export const GOOGLE_KEY = 'a Google API key';

/** One line of such a file. */
export const PASSWORD_FILE = 'a file of passwords';

/** No form needs to see more characters. */
export const SECRET_CHARS_MAX = 16 * 1024;

export const MASK = '[masked]';

/** Also escaped, as in a string of code or JSON. */
const LINE_BREAK = /(?:\s|\\{1,2}[rn]){1,80}/.source;
const BASE64 = '[A-Za-z0-9+/=]';

/** The whole key, since all keys of a type begin alike. A log may still lack its last lines. */
const PEM_BODY = new RegExp(
  `----${LINE_BREAK}(?:[A-Za-z-]{1,40}: [^\\n]{0,200}\\n\\s{0,80}){0,4}(?!(.)\\1{11})${BASE64}{32}` +
    `(?:[A-Za-z0-9+/=\\s\\\\]{0,15000}-----END [\\w -]{1,40}?-----|${BASE64}*(?:${LINE_BREAK}${BASE64}{16,}){0,250})`,
);

/** The rest of a token that ends with its word. */
const exactly = ({ source }: RegExp): RegExp => new RegExp(`(?:${source})(?![A-Za-z0-9])`);

/**
 * A signed link has the key's id, with a date after it or a parameter's name before it. Names such as
 * ASIAPACIFICMARKETING have the length of an id.
 */
const AWS_ID =
  /(?<!(?:[?&;]|%26|%3F|u0026)AWSAccessKeyId(?:=|%3D)....)(?!PACIFIC)[A-Z2-7]{16}(?!(?:\\?\/|%2F|%252F)20\d{6})/;

/** These count wherever they are, also within a word. */
const KEYS: readonly SecretForm[] = [
  ['a private key', /-----BEGIN (?:[A-Z0-9]+ ){0,4}PRIVATE KEY(?: BLOCK)?-/, PEM_BODY],
  [
    // In base64, as in a kubeconfig or a secret of Kubernetes: plain, RSA, EC and OpenSSH.
    'a private key',
    /LS0tLS1CRUdJ/,
    /TiB(?:QUklWQVRFIEtFWS0t|SU0EgUFJJVkFURSBLRVkt|FQyBQUklWQVRFIEtFWS0t|PUEVOU1NIIFBSSVZBVEUgS0VZ)[A-Za-z0-9+/]{64,}/,
  ],
  [
    'a key of OpenVPN',
    /-----BEGIN OpenVPN (?:Static key V1|tls-crypt-v2 (?:client|server) key)-/,
    PEM_BODY,
  ],
  ['a private key of WireGuard', /^[ \t]{0,40}PrivateKey ?=/, / ?[A-Za-z0-9+/]{43}=/],
  [PASSWORD_FILE, /^[\w.@-]{1,64}:!?\$/, /(?:g?y|[1567]|2[abxy]|apr1)\$[\w./$=,]{28,}/],
  ['a private SSH key', /^PuTTY-User-Key-File-/, /\d(?:[^]{0,8000}?Private-MAC: \w+)?/],
  [
    // Also as a mail quotes it, since `wn recover` takes that, too.
    'a workspace’s recovery key',
    /(?:wn-recovery-key|WN-RECOVERY-KEY)-/,
    /\d+[\s<][^]{0,2000}?\b(?:key|KEY): *[0-9A-Za-z]{4,6}-[0-9A-Za-z-]*/,
  ],
  ['an npm token', /:_/, /(?:authToken|password|auth)=["']?(?![$<{%])(?<value>[^\s"'`]{8,1000})/],
  ['a Slack webhook', /hooks\.slack\./, /com\/(?:services|workflows|triggers)\/[A-Za-z0-9+/]{43,}/],
  ['a Discord webhook', /discord(?:app)?\./, /com\/api\/webhooks\/\d{17,}\/[\w-]{60,}/],
  [
    'a Teams webhook',
    /\.webhook\.office\./,
    /com\/webhookb2\/[\w@-]{73}\/IncomingWebhook\/\w{32}\/[\w/-]{36,}/,
  ],
  ['an Azure storage key', /AccountKey=/, /(?!Eby8vdM02x)[A-Za-z0-9+/]{86,}=*/],
  // These are common in logs, where two streams run together, and no word ends in their prefix.
  ['a ticket to a workspace', /wn-ticket-/, /\d+\.[\w-]{40,}/],
  ['an Anthropic API key', /sk-ant-/, /[a-z0-9]{3,8}-[\w-]{40,}/],
  [
    'a GitHub token',
    /gh[pousr]_/,
    /(?:[A-Za-z0-9]{36}(?![A-Za-z0-9])|(?<![a-z]....)[A-Za-z0-9]{37,}|\d+_eyJ[\w.-]{36,})/,
  ],
  ['a GitHub token', /github_pat_/, /[A-Za-z0-9]{22,}_[A-Za-z0-9]{40,}/],
  ['an npm token', /npm_/, exactly(/[A-Za-z0-9]{36}/)],
  ['a PyPI token', /pypi-/, /AgE[\w-]{60,}/],
  ['a Slack token', /(?:xox[abceoprs]|xapp)-/, /\d[A-Za-z0-9-]{19,}/],
  [
    'a GitLab token',
    /gl(?:pat|dt|rtr?|cbt|ptt|ft|ffct|imt|agent|oas|soat|wt)-/,
    /[\w-]{20,}(?:\.[a-z0-9]{2,})*/,
  ],
];

/** These count at the start of a word. */
const TOKENS: readonly SecretForm[] = [
  ['a private key of age', /AGE-SECRET-KEY-/, /(?:PQ-)?1[A-Z0-9]{58,}/],
  ['a 1Password token', /ops_/, /eyJ[\w+/-]{100,}/],
  [
    'a 1Password secret key',
    /A3-/,
    exactly(/[A-Z0-9]{6}-[A-Z0-9]{6}-?[A-Z0-9]{5}(?:-[A-Z0-9]{5}){3}/),
  ],
  ['an Adobe client secret', /p8e-/, exactly(/[\w-]{32}/)],
  ['an Airtable token', /pat[A-Za-z0-9]{14}\./, /[a-f0-9]{64,}/],
  // With a small letter, since 24 capitals may be a protein.
  ['an Alibaba access key', /LTA/, exactly(/I(?=[A-Z]{0,19}[a-z0-9])[A-Za-z0-9]{20}/)],
  ['an Artifactory token', /AKC/, exactly(/p[A-Za-z0-9]{69}/)],
  ['an Artifactory token', /cmV/, exactly(/md[A-Za-z0-9]{59}/)],
  ['an Atlassian token', /AT[AC]TT3xFfG/, /[\w=-]{100,}/],
  [
    'an Authress key',
    /(?:sc|ext|scauth|authress)_/,
    /[A-Za-z0-9]{5,30}\.[A-Za-z0-9]{4,6}\.acc[_-][A-Za-z0-9-]{10,32}\.[\w+/=-]{30,}/,
  ],
  ['an AWS access key', /A[BKS]IA/, exactly(AWS_ID)],
  ['an AWS Bedrock key', /ABSKQ/, /[A-Za-z0-9+/]{100,}/],
  ['an AWS Bedrock key', /bedrock-api-key-/, /YmVkcm9jay5h[A-Za-z0-9+/]{100,}/],
  ['an Azure client secret', /[\w~.-]{3}\dQ~/, exactly(/[\w~.-]{31,34}/)],
  ['a Brevo API key', /xkeysib-/, /[a-f0-9]{64}-[A-Za-z0-9]{16,}/],
  ['a Buildkite token', /bk(?:ua|aa|ct)_/, /[\w.-]{40,}/],
  ['a CircleCI token', /CCIP(?:AT|RJ)_/, /\w{40,}/],
  ['a ClickHouse key', /4b1/, exactly(/d[A-Za-z0-9]{38}/)],
  ['a Clojars token', /CLOJARS_/, /[a-z0-9]{60,}/],
  ['a Cloudflare key', /v1\.0-/, /[a-f0-9]{24}-[a-f0-9]{146,}/],
  ['a Databricks token', /dap/, exactly(/i[a-f0-9]{32}(?:-\d)?/)],
  ['a Defined Networking key', /dnkey-/, /[\w=-]{26}-[\w=-]{52,}/],
  ['a DigitalOcean token', /do[opr]_v1_/, /[a-f0-9]{64,}/],
  ['a Docker token', /dckr_(?:pat|oat)_/, /[\w-]{27,}/],
  ['a Doppler token', /dp\.(?:pt|st|sa|ct)\./, /(?:[\w-]{2,35}\.)?[A-Za-z0-9]{40,}/],
  ['a Dropbox token', /sl\./, /(?:u\.)?[\w=-]{130,}/],
  ['a Duffel token', /duffel_live_/, /[\w=-]{43,}/],
  ['a Dynatrace token', /dt0[cs]\d\d\./, /[A-Za-z0-9]{24}\.[A-Za-z0-9]{64,}/],
  ['an EasyPost key', /EZA/, exactly(/K[A-Za-z0-9]{54}/)],
  // Base64 with many zeros has this prefix, too.
  ['a Facebook token', /(?<![+/\n]|\\n)EAA/, /[CM][A-Za-z0-9]{100,300}(?![\w+/=])/],
  ['a Flutterwave key', /FLWSECK-/, /[a-h0-9]{32}-(?:\w+-)?X/],
  ['a Fly.io token', /fo1_/, exactly(/[\w-]{43}/)],
  ['a Fly.io token', /(?:fm1[ar]|fm2)_/, /[\w+/-]{100,}/],
  ['a Frame.io token', /fio-u-/, /[\w=-]{64,}/],
  ['a GitLab token', /GR1348941/, /[\w-]{20,}/],
  ['a GitLab token', /_gitlab_session=/, /[a-z0-9]{32,}/],
  [GOOGLE_KEY, /AIz/, exactly(/a[\w-]{35}/)],
  ['a Google client secret', /GOCSPX-/, /[\w-]{28,}/],
  ['a Google access token', /ya29\./, /[\w.-]{50,}/],
  ['a Grafana token', /glc_/, /eyJ[A-Za-z0-9+/]{32,}/],
  ['a Grafana token', /glsa_/, exactly(/[A-Za-z0-9]{32}_[a-f0-9]{8}/)],
  ['a Grafana token', /eyJ/, /rIjoi[A-Za-z0-9]{70,}/],
  ['a Groq API key', /gsk_/, exactly(/[A-Za-z0-9]{52}/)],
  ['a Harness key', /[ps]at\./, exactly(/[\w-]{22}\.[A-Za-z0-9]{24}\.[A-Za-z0-9]{20}/)],
  ['a Heroku token', /HRKU-/, /[\w-]{36,}/],
  ['a Hugging Face token', /(?:hf|api_org)_/, exactly(/[A-Za-z0-9]{34}/)],
  // Not an icon with a checksum in its name.
  ['an Infracost key', /ico-/, exactly(/(?![a-f0-9]{32})[A-Za-z0-9]{32}/)],
  ['an Intra42 client secret', /s-s4t2(?:ud|af)-/, /[a-f0-9]{64,}/],
  ['a Linear API key', /lin_api_/, /[A-Za-z0-9]{40,}/],
  ['a MaxMind key', /[A-Za-z0-9]{6}_[A-Za-z0-9]{29}_/, exactly(/mmk/)],
  ['a Netlify token', /nf[pcoub]_/, exactly(/[A-Za-z0-9]{36}/)],
  ['a Notion token', /ntn_/, exactly(/\d{11}[A-Za-z0-9]{35}/)],
  ['an Octopus key', /API-/, exactly(/(?:[A-Z0-9]{26,27}|[A-Z0-9]{30,32})/)],
  [
    'an OpenAI API key',
    /sk-/,
    /(?:(?:proj|svcacct|admin)-[\w-]{40,}|[\w-]{20,90}T3BlbkFJ[\w-]{20,})/,
  ],
  ['an OpenRouter API key', /sk-or-v1-/, /[a-f0-9]{64,}/],
  ['an OpenShift token', /sha256~/, /[\w-]{43,}/],
  ['a Perplexity API key', /pplx-/, /[A-Za-z0-9]{48,}/],
  ['a Plaid token', /access-production-/, /[a-f0-9]{8}(?:-[a-f0-9]{4}){3}-[a-f0-9]{12,}/],
  ['a PlanetScale token', /pscale_(?:tkn|oauth|pw)_/, /[\w=.-]{32,}/],
  ['a Postman API key', /PMAK-/, /[a-f0-9-]{58,}/],
  ['a Prefect key', /pn[ub]_/, exactly(/[A-Za-z0-9]{36}/)],
  ['a Pulumi token', /pul-/, exactly(/[a-f0-9]{40}/)],
  ['a ReadMe key', /rdme_/, /[a-z0-9]{70,}/],
  ['a RubyGems API key', /rubygems_/, /[a-f0-9]{48,}/],
  ['a Scalingo token', /tk-us-/, /[\w-]{48,}/],
  ['a SendGrid API key', /SG\./, exactly(/[\w-]{22}\.[\w-]{43}/)],
  ['a Sentry token', /sntry[su]_/, /[\w+/=]{60,}/],
  ['a SettleMint token', /sm_[aps]at_/, /[A-Za-z0-9]{16,}/],
  ['a Shippo token', /shippo_live_/, /[a-fA-F0-9]{40,}/],
  ['a Shopify token', /shp(?:at|ca|pa|ss)_/, /[a-fA-F0-9]{32,}/],
  ['a Sourcegraph token', /sgp_/, exactly(/(?:(?:[a-fA-F0-9]{16}|local)_)?[a-fA-F0-9]{40}/)],
  ['a Square token', /sq0(?:atp|csp)-/, /[\w-]{22,}/],
  ['a Stripe key', /[sr]k_(?:live|prod)_/, /[A-Za-z0-9]{24,}/],
  ['a Supabase key', /sbp_/, exactly(/(?:oauth_|v\d_)?[a-f0-9]{40}/)],
  ['a Supabase key', /sb_secret_/, /[\w-]{30,}/],
  [
    'a Tailscale key',
    /tskey-/,
    /(?:api|auth|client|scim|webhook)-[A-Za-z0-9]{6,}-[A-Za-z0-9]{16,}/,
  ],
  ['a Telegram bot token', /(?:bot)?\d{8,12}:AA/, exactly(/[\w-]{32,33}/)],
  ['a Terraform token', /[A-Za-z0-9]{14}\.atlasv1\./, /[\w=-]{60,}/],
  ['a Twilio key', /SK/, exactly(/[a-f0-9]{32}/)],
  ['a Typeform token', /tfp_/, exactly(/[A-Za-z0-9]{43,44}_[A-Za-z0-9]{12,14}/)],
  ['a Vault token', /hv[sbr]\./, exactly(/[\w-]{90,}|[A-Za-z0-9]{24}/)],
];

export const SECRET_FORMS: readonly SecretForm[] = [...KEYS, ...TOKENS];

/** A word also begins after an escape such as `\n` or `%20`, and after a colour in a log. */
const WORD_START = /(?<=^|[^A-Za-z0-9]|\\[nrt]|%[0-9A-F]{2}|\[[\d;]{0,12}m)/.source;

const RUN_OF_ONE_CHARACTER = /([A-Za-z0-9])\1{11}/;

/** As manuals write a token. */
function isSample({ 0: secret, groups }: RegExpExecArray): boolean {
  if (groups?.['value'] !== undefined && !couldBeSecret(groups['value'])) return true;
  const start = /^.{0,100}/.exec(secret)![0];
  return RUN_OF_ONE_CHARACTER.test(start) || PLACEHOLDER_WORD.test(start);
}

interface StartSearch {
  /** Has one group for each of `forms`. */
  readonly pattern: RegExp;
  readonly forms: readonly SecretForm[];
}

let starts: StartSearch | undefined;

/**
 * Matches the last character of any start. It stops only at those few characters and looks back from
 * there, which is much faster than a search for each form.
 */
function makeStartSearch(): StartSearch {
  const byLast = [...Map.groupBy(SECRET_FORMS, ([, start]) => start.source.slice(-1))];
  const branches = byLast.map(
    ([last, forms]) => `[${last}](?<=${forms.map(([, start]) => `(${start.source})`).join('|')})`,
  );
  return {
    pattern: new RegExp(branches.join('|'), 'gm'),
    forms: byLast.flatMap(([, forms]) => forms),
  };
}

/** Made on first use, since compiling all forms would slow down each commit. */
const patternOf = memoize(Infinity, (form: SecretForm): RegExp => {
  const [, start, rest] = form;
  return new RegExp((TOKENS.includes(form) ? WORD_START : '') + start.source + rest.source, 'my');
});

export interface SecretInText {
  /** Completes "looks like …", such as `a private key`. */
  readonly kind: string;
  readonly start: number;
  readonly end: number;
}

/** Each secret has such a word. Most names and messages have none, which saves compiling the search. */
const LONG_WORD = /\S{14}/;
const SHORT_TEXT_CHARS = 1_000;

/** In the order of the text. */
export function secretsInText(text: string): readonly SecretInText[] {
  if (text.length < SHORT_TEXT_CHARS && !LONG_WORD.test(text)) return [];
  const { pattern: search, forms } = (starts ??= makeStartSearch());
  const found: SecretInText[] = [];
  for (let hit = search.exec(text); hit !== null; hit = search.exec(text)) {
    const group = hit.findIndex((part, at) => at > 0 && part !== undefined);
    const form = forms[group - 1]!;
    const pattern = patternOf(form);
    const start = (pattern.lastIndex = search.lastIndex - hit[group]!.length);
    const secret = pattern.exec(text);
    if (secret === null) continue;
    const end = (search.lastIndex = start + secret[0].length);
    if (!isSample(secret)) found.push({ kind: form[0], start, end });
  }
  return found;
}

/** `spared` is a kind that stays. */
export function maskSecrets(text: string, spared?: string): string {
  let [masked, from] = ['', 0];
  for (const { kind, start, end } of secretsInText(text)) {
    if (kind === spared) continue;
    masked += text.slice(from, start) + MASK;
    from = end;
  }
  return masked + text.slice(from);
}

/** Like `maskSecrets`, for JSON and for the values of fields. */
export function maskedValue<Value>(value: Value, spared?: string): Value {
  const mask = (each: unknown): unknown => {
    if (typeof each === 'string') return maskSecrets(each, spared);
    if (typeof each !== 'object' || each === null || each instanceof Uint8Array) return each;
    if (Array.isArray(each)) return each.map(mask);
    if (each instanceof Map) return new Map(mask([...each]) as [unknown, unknown][]);
    return Object.fromEntries(mask(Object.entries(each)) as [string, unknown][]);
  };
  return mask(value) as Value;
}
