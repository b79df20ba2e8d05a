/**
 * Completion scripts for bash, zsh and fish. Each script contains all commands and flags, so that
 * the tab key starts a process only for the names of remotes and tags. The shell itself completes paths.
 */
import { groupBy } from '../../core/collections.js';
import { SETTINGS } from '../../repo/config/api.js';
import type { CommandDescription, FlagDescription } from './describe.js';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

export function completionScript(shell: Shell, all: readonly CommandDescription[]): string {
  const script = { bash: bashScript, zsh: zshScript, fish: fishScript }[shell];
  return script(all.filter((command) => !command.hidden));
}

/** Single quotes, which work in all three shells. */
function quote(text: string): string {
  return `'${text.replace(/'/g, `'\\''`)}'`;
}

function flagWords(flag: FlagDescription): string[] {
  const words = [`--${flag.name}`];
  if (flag.allowNo === true) words.push(`--no-${flag.name}`);
  if (flag.char !== undefined) words.push(`-${flag.char}`);
  return words;
}

/** Words to offer: fixed ones, or the lines that a command prints. */
type Choices = { readonly words: readonly string[] } | { readonly command: string };

const REMOTES: Choices = { command: 'wn remote 2>/dev/null' };
const TAGS: Choices = { command: 'wn tag 2>/dev/null' };

/** Undefined for paths. */
function operandChoices({ id, args: [first] }: CommandDescription): Choices | undefined {
  if (first?.options !== undefined) return { words: first.options };
  if (id === 'config') return { words: Object.keys(SETTINGS) };
  if (id === 'tag') return TAGS;
  const namesRemote = id.startsWith('remote ') && id !== 'remote add' && first !== undefined;
  return namesRemote || first?.name.startsWith('remote') === true ? REMOTES : undefined;
}

function valueChoices({ options, helpValue }: FlagDescription): Choices | undefined {
  if (options !== undefined) return { words: options };
  return helpValue === 'REV' ? TAGS : undefined;
}

/** Groups commands by their first word. */
function tree(commands: readonly CommandDescription[]): Map<string, CommandDescription[]> {
  return groupBy(commands, ({ id }) => id.split(' ')[0]!);
}

function secondWords(commands: readonly CommandDescription[]): string[] {
  return commands.map(({ id }) => id.split(' ')[1] ?? '').filter((word) => word !== '');
}

function bashScript(commands: readonly CommandDescription[]): string {
  const topics = tree(commands);
  const branch = (pattern: string, variable: string, words: readonly string[]): string =>
    `    ${quote(pattern)}) ${variable}=${quote(words.join(' '))} ;;`;
  const offer = (pattern: string, choices: Choices | undefined): string | [] => {
    if (choices === undefined) return [];
    if ('words' in choices) return branch(pattern, 'words', choices.words);
    // `compgen -W` expands its words, and other people choose these names.
    return `    ${quote(pattern)}) words=$(${choices.command} | grep -E '^[[:alnum:]._/+-]+$') ;;`;
  };
  const seconds = [...topics]
    .filter(([, members]) => secondWords(members).length > 0)
    .map(([first, members]) => branch(first, 'words', secondWords(members)));
  const flags = commands.map((command) =>
    branch(command.id, 'flags', command.flags.flatMap(flagWords)),
  );
  const values = commands.flatMap((command) =>
    command.flags.flatMap((flag) => offer(`${command.id} --${flag.name}`, valueChoices(flag))),
  );
  const operands = commands.flatMap((command) => offer(command.id, operandChoices(command)));
  return `# bash completion for wn
_wn() {
  local current="\${COMP_WORDS[COMP_CWORD]}" previous="\${COMP_WORDS[COMP_CWORD-1]}"
  local first='' second='' words='' flags='' index=1
  while [ "$index" -lt "$COMP_CWORD" ]; do
    case "\${COMP_WORDS[index]}" in
      -C|--directory|--lock-timeout) index=$((index + 1)) ;;
      -*) ;;
      *)
        if [ -z "$first" ]; then first="\${COMP_WORDS[index]}"
        elif [ -z "$second" ]; then second="\${COMP_WORDS[index]}"; fi ;;
    esac
    index=$((index + 1))
  done
  COMPREPLY=()
  if [ -z "$first" ]; then
    COMPREPLY=($(compgen -W ${quote([...topics.keys()].join(' '))} -- "$current"))
    return
  fi
  local command="$first"
  case "$first" in
${seconds.join('\n')}
  esac
  if [ -n "$words" ]; then
    if [ -z "$second" ]; then
      COMPREPLY=($(compgen -W "$words" -- "$current"))
      return
    fi
    case " $words " in *" $second "*) command="$first $second" ;; esac
    words=''
  fi
  case "$command $previous" in
${values.join('\n')}
  esac
  case "$command" in
${flags.join('\n')}
  esac
  if [ -z "$words" ]; then
    case "$current" in
      -*) words="$flags" ;;
      *)
        case "$command" in
${operands.join('\n')}
        esac ;;
    esac
  fi
  if [ -n "$words" ]; then
    COMPREPLY=($(compgen -W "$words" -- "$current"))
  else
    COMPREPLY=($(compgen -f -- "$current"))
  fi
}
complete -o filenames -F _wn wn
`;
}

function zshAction(choices: Choices | undefined): string {
  if (choices === undefined) return '_files';
  return 'words' in choices ? `(${choices.words.join(' ')})` : `{compadd -- $(${choices.command})}`;
}

function zshFlag(flag: FlagDescription): string[] {
  const text = (flag.description ?? '').replace(/[\][:\\]/g, '\\$&');
  const value =
    flag.type === 'boolean'
      ? ''
      : `:${flag.helpValue ?? flag.name}:${zshAction(valueChoices(flag))}`;
  const repeat = flag.multiple === true ? '*' : '';
  return flagWords(flag).map((word) => quote(`${repeat}${word}[${text}]${value}`));
}

function zshScript(commands: readonly CommandDescription[]): string {
  const topics = tree(commands);
  const listed = [...topics].map(([first, members]) => {
    const own = members.find(({ id }) => id === first);
    return `    ${quote(`${first}:${own?.summary ?? secondWords(members).join(', ')}`)}`;
  });
  const seconds = [...topics]
    .filter(([, members]) => secondWords(members).length > 0)
    .map(
      ([first, members]) => `      ${quote(first)}) seconds=(${secondWords(members).join(' ')}) ;;`,
    );
  const cases = commands.map((command) => {
    const operand = operandChoices(command);
    const rest = operand === undefined ? '*:file:_files' : `*:value:${zshAction(operand)}`;
    const parts = [...command.flags.flatMap(zshFlag), quote(rest)];
    return `      ${quote(command.id)}) _arguments -s ${parts.join(' \\\n        ')} ;;`;
  });
  return `#compdef wn
_wn() {
  local -a commands seconds
  local command
  commands=(
${listed.join('\n')}
  )
  if (( CURRENT == 2 )); then
    _describe command commands
    return
  fi
  command="$words[2]"
  case "$command" in
${seconds.join('\n')}
  esac
  if (( $#seconds )); then
    if (( CURRENT == 3 )); then
      compadd -- $seconds
      return
    fi
    if (( $seconds[(Ie)$words[3]] )); then
      command="$command $words[3]"
      shift words
      (( CURRENT-- ))
    fi
  fi
  shift words
  (( CURRENT-- ))
  case "$command" in
${cases.join('\n')}
  esac
}
compdef _wn wn
`;
}

function fishOffer(choices: Choices): string {
  return `-f -a ${quote('words' in choices ? choices.words.join(' ') : `(${choices.command})`)}`;
}

function fishScript(commands: readonly CommandDescription[]): string {
  const topics = tree(commands);
  const lines: string[] = ['# fish completion for wn', 'complete -c wn -e'];
  for (const [first, members] of topics) {
    const own = members.find(({ id }) => id === first);
    const text = quote(own?.summary ?? secondWords(members).join(', '));
    lines.push(`complete -c wn -n __fish_use_subcommand -f -a ${first} -d ${text}`);
    for (const word of secondWords(members)) {
      const member = members.find(({ id }) => id === `${first} ${word}`);
      lines.push(
        `complete -c wn -n '__fish_seen_subcommand_from ${first}; and not __fish_seen_subcommand_from ` +
          `${secondWords(members).join(' ')}' -f -a ${word} -d ${quote(member?.summary ?? '')}`,
      );
    }
  }
  for (const command of commands) {
    const condition = quote(
      command.id
        .split(' ')
        .map((word) => `__fish_seen_subcommand_from ${word}`)
        .join('; and '),
    );
    for (const flag of command.flags) {
      const parts = [`complete -c wn -n ${condition} -l ${flag.name}`];
      if (flag.char !== undefined) parts.push(`-s ${flag.char}`);
      if (flag.type === 'option') parts.push('-r');
      const choices = valueChoices(flag);
      if (choices !== undefined) parts.push(fishOffer(choices));
      lines.push(`${parts.join(' ')} -d ${quote(flag.description ?? '')}`);
    }
    const operand = operandChoices(command);
    if (operand !== undefined) {
      lines.push(`complete -c wn -n ${condition} ${fishOffer(operand)}`);
    }
  }
  return `${lines.join('\n')}\n`;
}
