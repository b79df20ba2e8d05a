/** Says why a conflict is one of whole files, and not of places in a text. */
import {
  HANDWRITTEN_CODE_BYTES_MAX,
  HANDWRITTEN_LINE_BYTES_MAX,
  TEXT_BYTES_MAX,
} from '../../core/limits.js';
import { encodingOf } from '../../core/text/encodings.js';
import { decodeBlobRef } from '../../repo/blobs/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
import { isMedia } from '../../tree/scan/largeFiles.js';
import { signOfGenerated, type GeneratedSign } from '../../tree/text/content.js';
import { hasHadWholeText } from '../../tree/text/rewrites.js';
import { bytesOfWhole } from '../../tree/text/contentSides.js';

const BY_TYPE = 'files of this type don’t merge';

const BY_SIGN: Readonly<Record<GeneratedSign, string>> = {
  name: BY_TYPE,
  size: `it counts as generated, because it is code or data above ${HANDWRITTEN_CODE_BYTES_MAX / 2 ** 20} MiB`,
  mark: 'its first lines say that it is generated',
  lines: `it counts as generated, because most of it is in lines above ${HANDWRITTEN_LINE_BYTES_MAX} bytes`,
};

/** The causes that need no reading come first. */
export function whyWholeFile(
  replica: Replica,
  { node, path, field }: Extract<Conflict, { field: unknown }>,
): string {
  const { view } = replica;
  if (view.typeOf(node) !== 'file') return 'symbolic links don’t merge';
  const merge = committedSchema(replica).mergeOf(path);
  if (merge === 'whole') return 'wn.yaml sets merge: whole for it';
  if (isMedia(path)) return BY_TYPE;
  // A version that is stored as text can't be the cause.
  const values = [field, ...field.losers].flatMap(({ value }) =>
    value === undefined || typeof value === 'string' ? [] : [value],
  );
  if (values.some((value) => (decodeBlobRef(value)?.size ?? 0) > TEXT_BYTES_MAX))
    return `a file above ${TEXT_BYTES_MAX / 2 ** 20} MiB doesn’t merge`;
  const versions = values.map((value) => bytesOfWhole(replica, value));
  const present = versions.filter((bytes) => bytes !== null);
  const encodings = present.map(encodingOf);
  if (encodings.includes(null)) return 'binary files don’t merge';
  if (encodings.some((encoding) => encoding !== 'ascii' && encoding !== 'utf-8'))
    return 'a version isn’t in UTF-8, so the file is stored whole';
  const isStrong = view.record(node).strong !== null;
  const isRewritten = hasHadWholeText(replica, node);
  for (const bytes of merge === 'text' ? [] : present) {
    const sign = signOfGenerated(path, bytes, () => isRewritten);
    if (sign !== null) return BY_SIGN[sign];
  }
  if (isStrong) return 'a strong commit has written the file as a whole';
  if (present.length < versions.length) return 'this copy lacks one of the versions';
  return isRewritten
    ? 'somebody has rewritten much of the file, so it is stored whole'
    : 'a rule in .gitattributes, an earlier wn.yaml or an older wn has kept it from merging';
}
