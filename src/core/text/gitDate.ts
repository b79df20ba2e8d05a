/** Prints a time in the forms of Git's `--date`, in the time zone of this process. */
import { WnError } from '../errors.js';
import { relativeTimeText } from './localTime.js';

const DEFAULT_LAYOUT = '%a %b %-d %T %Y %z';
const LAYOUTS: Readonly<Record<string, string>> = {
  default: DEFAULT_LAYOUT,
  local: '%a %b %-d %T %Y',
  short: '%F',
  iso: '%F %T %z',
  iso8601: '%F %T %z',
  'iso-strict': '%FT%T%:z',
  'iso8601-strict': '%FT%T%:z',
  rfc: '%a, %-d %b %Y %T %z',
  rfc2822: '%a, %-d %b %Y %T %z',
  unix: '%s',
  raw: '%s %z',
};
const FIELD = /%([-:]?.)/g;

export type DatePrinter = (isoTime: string) => string;

/** Throws `usage` for an unknown form. */
export function gitDatePrinter(form: string, nowMs: number): DatePrinter {
  const name = form.replace(/^([\w-]+)-local(?=:|$)/, '$1');
  if (name === 'relative' || name === 'human')
    return (iso) => relativeTimeText(Date.parse(iso), nowMs);
  const layout = Object.hasOwn(LAYOUTS, name) ? LAYOUTS[name] : /^format:(.*)$/s.exec(name)?.[1];
  const known = fieldsOf(new Date(0));
  if (layout === undefined || [...layout.matchAll(FIELD)].some(([, key]) => !(key! in known))) {
    throw new WnError('usage', `not a form of dates: ${form}`, {
      hint: 'write relative, short, iso, iso-strict, rfc, unix, or format:%Y-%m-%d with %H, %M and %S',
    });
  }
  return (iso) => {
    const fields = fieldsOf(new Date(iso));
    return layout.replace(FIELD, (_, key: string) => fields[key]!);
  };
}

function fieldsOf(date: Date): Readonly<Record<string, string>> {
  // Such as `Wed Dec 30 2026 04:43:08 GMT+0100`, in every locale.
  const [a = '', b = '', d = '', Y = '', T = '', zone = ''] = date.toString().split(' ');
  const [H = '', M = '', S = ''] = T.split(':');
  const m = String(date.getMonth() + 1).padStart(2, '0');
  const z = zone.slice('GMT'.length);
  return {
    ...{ a, b, d, m, z, H, M, S, T, Y },
    y: Y.slice(-2),
    F: `${Y}-${m}-${d}`,
    R: `${H}:${M}`,
    s: String(Math.floor(date.getTime() / 1_000)),
    '-d': String(date.getDate()),
    ':z': `${z.slice(0, 3)}:${z.slice(3)}`,
    '%': '%',
  };
}
