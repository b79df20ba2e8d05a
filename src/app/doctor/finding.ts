/** The result of a check of `wn doctor`. */
import type { CopyFinding, FindingKind } from '../findings/finding.js';
import type { UserText } from '../../core/phrase.js';

export type Finding =
  | { readonly level: 'ok'; readonly message: UserText; readonly subject?: string }
  | {
      /** A problem stops work now or within days. A warning can wait, or may be intended. */
      readonly level: 'warning' | 'problem';
      readonly message: UserText;
      readonly repair: UserText;
      /** The path, remote or device that the message names. Equal findings then share a line. */
      readonly subject?: string;
      /** Present if `wn status` or an anchor's metrics have it, too. */
      readonly kind?: FindingKind;
    };

export function ok(message: UserText): Finding {
  return { level: 'ok', message };
}

export function warning(message: UserText, repair: UserText, subject?: string): Finding {
  return { level: 'warning', message, repair, ...(subject !== undefined && { subject }) };
}

export function problem(message: UserText, repair: UserText, subject?: string): Finding {
  return { level: 'problem', message, repair, ...(subject !== undefined && { subject }) };
}

export function withKind(kind: FindingKind, found: Finding): Finding {
  return found.level === 'ok' ? found : { ...found, kind };
}

export function orOk(findings: readonly Finding[], message: UserText): readonly Finding[] {
  return findings.length > 0 ? findings : [ok(message)];
}

export function fromList({ level, message, repair, kind, subject }: CopyFinding): Finding {
  return { level, message, repair, kind, ...(subject !== '' && { subject }) };
}
