/** The result of a check of `wn doctor`. */

export type Finding =
  | { readonly level: 'ok'; readonly message: string }
  | {
      /** A problem stops work now or within days. A warning can wait, or may be intended. */
      readonly level: 'warning' | 'problem';
      readonly message: string;
      readonly repair: string;
    };

export function ok(message: string): Finding {
  return { level: 'ok', message };
}

export function warning(message: string, repair: string): Finding {
  return { level: 'warning', message, repair };
}

export function problem(message: string, repair: string): Finding {
  return { level: 'problem', message, repair };
}

export function orOk(findings: readonly Finding[], message: string): readonly Finding[] {
  return findings.length > 0 ? findings : [ok(message)];
}

/** An error's hint without its first part, which says what the failed command has left safe. */
export function repairOf(
  { hint }: { readonly hint?: string | undefined },
  otherwise: string,
): string {
  return hint?.replace(/^(nothing (was|is) \w+|wn keeps what has arrived)(; |$)/, '') || otherwise;
}
