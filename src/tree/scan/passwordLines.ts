/** Finds passwords without a prefix, in the kinds of files that are there to hold them. */
import { PASSWORD_FILE, type SecretInText } from '../../core/text/secretPatterns.js';
import { couldBeSecret, nameMarksSecret } from '../../core/text/secretValues.js';

export const ENVIRONMENT_FILE = 'an environment file with secrets';

export type LineSearch = (text: string) => readonly SecretInText[];

const SAMPLE_NAME =
  /\b(?:example|sample|template|dist|tmpl|tpl|j2|jinja2?|erb|d\.ts)\b(?!.*\.local$)/i;
const LOGINS_NAME = /^(?:[._]netrc|\.pgpass|\.git-credentials|sasl_passwd)$/i;

/** By its ending, or by having none, as `credentials` and `.pypirc`. */
const SETTINGS_NAME =
  /^\.?[^.]+$|\.(?:cnf|conf|cfg|config|ini|nmconnection|properties|toml|ya?ml|json|secrets?|cred(?:ential)?s)(?:\.(?:bak|old|orig|local))?$/i;

/** Null if no line counts in such a file. In settings, lines count only if other accounts can't read them. */
export function lineSearchFor(name: string, isPrivate: boolean): LineSearch | null {
  if (/^\.env(?:\.|$)|\.env$/i.test(name)) {
    if (SAMPLE_NAME.test(name)) return null;
    // Programs such as systemd keep ordinary settings in files such as `locale.env`.
    return (text) => linesOfEnvironment(text, /^\.env/i.test(name));
  }
  if (LOGINS_NAME.test(name)) return linesOfLogins;
  return isPrivate && SETTINGS_NAME.test(name) ? linesOfSettings : null;
}

function lineAt({ 0: line, index: start }: RegExpExecArray, kind: string): SecretInText {
  return { kind, start, end: start + line.length };
}

function linesOfLogins(text: string): readonly SecretInText[] {
  return Array.from(text.matchAll(/^[ \t]*[^\s#].*/gm), (line) => lineAt(line, PASSWORD_FILE));
}

/** Also in a comment, where people keep their other password. */
const ASSIGNMENT =
  /^[ \t#]{0,40}(?:export )?([\w.-]{1,100})[ \t]{0,40}[=:][ \t]{0,40}(?:"([^"]*)"|'([^']*)'|(.*?)(?:(?<!\S)#|$))/;
const PASSWORD_IN_URL = /:\/\/[^\s:/@]{0,60}:([^\s/@]{6,200})@/;
/** A number, the name of a stage or of a log's level, or an address that has no room for a token. */
const ORDINARY_VALUE =
  /^(?:-?\d+(?:\.\d+)?|prod(?:uction)?|dev(?:elopment)?|test(?:ing)?|staging|local(?:host)?|trace|debug|info|warn(?:ing)?|error|silent|\d{1,3}(?:\.\d{1,3}){3}|https?:\/\/[a-z\d.-]+(?::\d+)?(?:\/(?:api|graphql|v\d+))*\/?)$/i;
const TIME_ZONE_OR_LOCALE =
  /^(?:UTC|GMT|(?:Africa|America|Asia|Atlantic|Australia|Etc|Europe|Indian|Pacific)(?:\/[A-Z][A-Za-z_-]{1,20}){1,2}|(?:[a-z]{2}(?:[_-][A-Z]{2})?|C)(?:\.(?:UTF-8|utf8))?)$/;
const PASSWORD_CHARS_MIN = 4;
/** The judgement of a value takes quadratic time. */
const JUDGED_CHARS_MAX = 1_000;

function linesOfEnvironment(text: string, doubtsWords: boolean): readonly SecretInText[] {
  const comments = text.matchAll(/(?<=\S[ \t]{1,40})#.*\S/g);
  return [...text.matchAll(/^.*\S/gm), ...comments].flatMap((match) => {
    const [, name = '', ...forms] = ASSIGNMENT.exec(match[0].slice(0, JUDGED_CHARS_MAX)) ?? [];
    const value = forms.join('').trim();
    const [isMarked, isLiteral] = [nameMarksSecret(name), couldBeSecret(value)];
    const line = lineAt(match, ENVIRONMENT_FILE);
    if (isMarked && isLiteral && value.length >= PASSWORD_CHARS_MIN) return line;
    if (couldBeSecret(PASSWORD_IN_URL.exec(value)?.[1] ?? '')) return line;
    const isOrdinary = ORDINARY_VALUE.test(value) || TIME_ZONE_OR_LOCALE.test(value);
    const isHarmless = name !== '' && (!isLiteral || (!isMarked && isOrdinary));
    return doubtsWords && !isHarmless && !/^\s*#/.test(match[0]) ? line : [];
  });
}

/** A value that begins like a tag, an anchor or a list isn't literal. A password may have spaces. */
const PASSWORD_LINE =
  /^[ \t]{0,40}(?:export )?["']?[\w.-]{0,60}(?:passw(?:or)?d|passphrase|psk|secret|secret[_-]?(?:access[_-]?)?key|token|api[_-]?key)["']?[ \t]{0,40}[=:][ \t]{0,40}["']?(?![$<{%/~!&*[(])([^\s"',;]{4,1000})["']?[,;]?[ \t]*(?:#.*)?$|^[ \t]{0,40}(?:password|passphrase|psk)[ \t]{0,40}=[ \t]{0,40}["']?([^\s$<{%"'#][^"'\r\n]{7,1000})/gim;

/** Values of `nsswitch.conf`, of a workflow's permissions and of schemas, and versions of packages. */
const KEYWORD =
  /^(?:files|compat|required|optional|read|write|string|latest|(?:workspace|catalog|npm):.*|[\^<>=v]{0,2}\d+(?:\.[\dx*]+){1,2}(?:-[\w.]+)?|\^\d+)$/i;

function linesOfSettings(text: string): readonly SecretInText[] {
  return [...text.matchAll(PASSWORD_LINE)].flatMap((match) => {
    const value = match[1] ?? match[2]!;
    if (KEYWORD.test(value) || !couldBeSecret(value)) return [];
    return lineAt(match, 'a private settings file with a password');
  });
}
