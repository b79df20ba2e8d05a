/** Judges a setting such as `NAME=VALUE`. The lists are closed, because any other word may be a passphrase. */

const SECRET_WORD =
  /(?:passw(?:or)?d|passphrase|secret|token|credential|(?<!mon|hot)key|(?<!by|com|ask)pass)s?_|_(?:pw|pin|psk|salt)_|[^_]_pwd_/;

/** Such a last word makes the setting a fact about a secret, as in `TOKEN_TTL`. */
const ABOUT_A_SECRET =
  /_(?:file|path|dir|id|name|user|username|url|uri|type|method|mode|provider|host|domain|length|size|bits|days|seconds|minutes|ttl|lifetime|timeout|expiry|expiration|algorithm|prefix|header|enabled|required)_$|_(?:public|publishable)_key_$|_(?:max|min|num)_tokens_$/;

export function nameMarksSecret(name: string): boolean {
  const words = `_${name.replace(/(?<=[a-z])(?=[A-Z])|[.-]/g, '_').toLowerCase()}_`;
  return SECRET_WORD.test(words) && !ABOUT_A_SECRET.test(words);
}

/** These also mark a token as a sample, so none may be likely in random characters. */
export const PLACEHOLDER_WORD =
  /(?<![A-Za-z0-9])(?:your|Your|YOUR)[_ -]|[A-Za-z][_ -](?:here|Here|HERE)$|EXAMPLE/;

const PLACEHOLDER =
  /^(?:<.*>|\[.*\]|(.)\1{2,}|todo|placeholder|redacted|(?:please[_ -]?)?(?:change|replace)[_ -]?(?:me|this|with)(?:[_ !-].*)?)$/i;

/** A variable, a command or a template, which may be only a part of the value. */
const TEMPLATE = /\$\{[^}]*\}|\$\(.*\)|\{\{.*\}\}|\{%.*%\}|<%.*%>|%\(\w+\)s|[%#]\{[^}]*\}/;
const DEFAULT_OF_VARIABLE = /\$\{\w+:?[-=]([^${}]+)\}/;

/** A variable, a path, an entry of a password manager, or an encrypted value. */
const REFERENCE =
  /^(?:\$[A-Z_][A-Z0-9_]*(?:\/.*)?|\$[a-z_]+|%\w+%|@\w+@|__\w+__|`.*`|(?:~|\.\.?)\/.*|\/[a-z]+(?:\/[\w./@-]*)?|(?:op|bw|sm|pass|vault|keyring|file|ref\+\w+):\/\/.*|(?:vault|encrypted|arn:aws:(?:secretsmanager|ssm)):.*|ENC[[(].*|@Microsoft\.KeyVault\(.*)$/;

const SWITCH = /^(?:true|false|yes|no|on|off|enabled|disabled|none|null|[01])?$/i;

/** False for a value that is empty, a switch, a placeholder or a reference. */
export function couldBeSecret(value: string): boolean {
  const [, fallback] = DEFAULT_OF_VARIABLE.exec(value) ?? [];
  if (fallback !== undefined) return couldBeSecret(fallback);
  return ![SWITCH, PLACEHOLDER_WORD, PLACEHOLDER, TEMPLATE, REFERENCE].some((form) =>
    form.test(value),
  );
}
