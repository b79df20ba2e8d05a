/**
 * A workspace's schema: its types of worknodes, their fields, and how the fields merge and which
 * values they take. The schema guides commands, and decides how to read a list in front matter. An
 * op carries its own meaning, so devices with different schemas agree on state. `parseSchema.ts`
 * reads `wn.yaml`.
 */
import { WnError } from '../../core/errors.js';
import { asField, type CrdtName, type Field, type FieldOrUnset, type FieldValue } from './field.js';
import {
  whyTransitionRefused,
  crdtOfKind,
  whyValueRefused,
  type FieldKind,
  type FieldSpec,
} from './fieldSpec.js';
import { compilePatterns, type PathMatcher } from './patterns.js';
import { defaultTaskRules, type TaskRules } from './taskRules.js';
import { valueForMessage } from './yamlText.js';
import { mayHaveOtherSpelling, nameKey } from '../../core/text/nameKey.js';

export interface WorknodeTypeSpec {
  readonly name: string;
  readonly match: readonly string[];
  readonly patterns: PathMatcher;
  readonly fields: ReadonlyMap<string, FieldSpec>;
  readonly merge: 'text' | 'lines' | 'whole' | 'log' | undefined;
  readonly task: TaskRules;
}

/** How a file merges for which `wn.yaml` has no `merge`. */
export type DefaultMerge = (path: string) => 'whole' | 'union' | undefined;

const AS_WRITTEN = new WeakMap<WorknodeTypeSpec, PathMatcher>();

const UNDECLARED_TASK = defaultTaskRules([]);

/** Lists that all programs treat as sets of words. */
const TAGS = /^(?:tags|labels|aliases|categories|keywords|cssclasses)$/i;

/** The states of a job that has ended. */
export const ENDED_JOB_STATES = ['succeeded', 'failed', 'cancelled', 'quarantined'] as const;

/** `types` has the order of the file. */
export class Schema {
  constructor(
    readonly types: readonly WorknodeTypeSpec[],
    /** How long workers keep an ended job, by its state. They keep jobs of other states for ever. */
    readonly keepJobsMs: ReadonlyMap<string, number> = new Map(),
    private readonly defaultMergeOf: DefaultMerge = () => undefined,
  ) {}

  /** This schema, with a `merge` for more files. A type's own `merge` comes first. */
  withDefaultMerge(defaultMergeOf: DefaultMerge): Schema {
    return new Schema(this.types, this.keepJobsMs, defaultMergeOf);
  }

  /** The first type whose pattern matches a path. Of two spellings of one pattern, the exact one wins. */
  typeOf(path: string): WorknodeTypeSpec | null {
    if (path === '') return null;
    const first = this.types.find((type) => type.patterns.match(path, false) === true) ?? null;
    if (first === null || !mayHaveOtherSpelling(path)) return first;
    const exact = this.typeAsWritten(path);
    const isTwin = exact !== null && nameKey(String(exact.match)) === nameKey(String(first.match));
    return isTwin ? exact : first;
  }

  /** Like `typeOf`, but compares characters instead of keys. All versions of `wn` agree on this type. */
  typeAsWritten(path: string): WorknodeTypeSpec | null {
    const matches = (type: WorknodeTypeSpec): boolean =>
      AS_WRITTEN.getOrInsertComputed(type, () =>
        compilePatterns(type.match, { asWritten: true }),
      ).match(path, false) === true;
    return path === '' ? null : (this.types.find(matches) ?? null);
  }

  /** Throws `not_found` for a name that the schema doesn't have. */
  typeNamed(name: string): WorknodeTypeSpec {
    const found = this.types.find((type) => type.name === name);
    if (found !== undefined) return found;
    const known = this.types.map((type) => type.name).join(', ');
    throw new WnError('not_found', `wn.yaml declares no type ${name}; nothing was changed`, {
      hint: known === '' ? 'declare it in wn.yaml' : `declare it there, or use one of: ${known}`,
    });
  }

  mergeOf(path: string): 'text' | 'whole' | undefined {
    const declared = this.typeOf(path)?.merge;
    // `lines` only ever adds caution, so a lock file or a binary one stays whole.
    const merge =
      declared === undefined || declared === 'lines' ? this.defaultMergeOf(path) : declared;
    return merge === 'log' || merge === 'union' ? 'text' : merge;
  }

  /** A log is a text in which additions at one place both stay. */
  isLog(path: string): boolean {
    return this.typeOf(path)?.merge === 'log' || this.isUnion(path);
  }

  /** True for a log that keeps equal additions at one place once, as Git's `merge=union` does. */
  isUnion(path: string): boolean {
    return (this.typeOf(path)?.merge ?? this.defaultMergeOf(path)) === 'union';
  }

  /** True if the file must merge no more boldly than in Git. */
  mergesByLines(path: string): boolean {
    return this.typeOf(path)?.merge === 'lines';
  }

  taskRulesOf(path: string): TaskRules {
    return this.typeOf(path)?.task ?? UNDECLARED_TASK;
  }

  /** The declaration of a field of the worknode at `path`, or of the type `type` if given. */
  fieldOf(path: string, type: string | null, key: string): FieldSpec | null {
    const spec = type === null ? this.typeOf(path) : this.typeNamed(type);
    return spec?.fields.get(key) ?? null;
  }

  /** A field's kind, by its declaration or else by its name; null if neither tells. */
  kindOf(path: string, type: string | null, key: string): FieldKind | null {
    return this.fieldOf(path, type, key)?.kind ?? (TAGS.test(key) ? 'set' : null);
  }

  /** The merge type for that kind. */
  crdtOf(path: string, key: string): CrdtName | null {
    const kind = this.kindOf(path, null, key);
    return kind === null ? null : crdtOfKind(kind);
  }

  /** The fields that a new worknode starts with. */
  defaultsOf(path: string, type: string | null): ReadonlyMap<string, Field> {
    const spec = type === null ? this.typeOf(path) : this.typeNamed(type);
    const fields = new Map<string, Field>();
    for (const [key, field] of spec?.fields ?? []) {
      if (field.default !== null) fields.set(key, asField(field.default, crdtOfKind(field.kind)));
    }
    return fields;
  }

  /** Throws `invalid` for a value that the declaration refuses; the hint says what it takes. */
  check(
    path: string,
    type: string | null,
    key: string,
    value: FieldValue,
    before: FieldOrUnset | undefined,
  ): void {
    const spec = this.fieldOf(path, type, key);
    if (spec === null) return;
    const old = before === undefined || before === 'unset' ? null : before.value;
    const allowed =
      whyValueRefused(spec, value) ??
      (old === null ? null : whyTransitionRefused(spec, old, value));
    if (allowed === null) return;
    throw new WnError('invalid', `${key} can’t be ${valueForMessage(value)}; nothing was changed`, {
      hint: `wn.yaml allows ${allowed}`,
    });
  }
}
