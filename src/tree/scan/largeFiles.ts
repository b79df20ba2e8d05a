/**
 * The size limits for new files. A very large file is often in the folder by accident, and history
 * keeps it for ever. Photos and documents are there on purpose, so they have a setting of their own.
 */
import type { Advice } from '../../core/errors.js';
import { WORKDIR_FILE_BYTES_MAX, NEW_FILE_BYTES_MAX_WHEN_UP } from '../../core/limits.js';
import { TO_LEAVE_OUT } from '../../core/innerRepository.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { byReader, say } from '../../core/phrase.js';
import { settingOf } from '../../repo/config/api.js';
import { sizeText } from '../../core/text/sizes.js';

const MEDIA_ENDINGS = {
  pictures:
    'jpg jpeg jfif png apng gif webp avif heic heif jxl bmp tif tiff svg psd xcf ' +
    'dng cr2 cr3 nef arw orf raf rw2',
  audio: 'mp3 m4a m4b aac wav flac ogg oga opus aif aiff wma amr caf',
  video: 'mp4 m4v mov mkv webm avi ogv mpg mpeg wmv 3gp mts',
  documents:
    'pdf epub djvu rtf doc docx docm xls xlsx xlsm xlsb ppt pptx pptm pps ppsx vsdx ' +
    'odt ods odp odg pages numbers key',
};

const OTHER = 'commit.newFileBytesMax';
const MEDIA = 'commit.newMediaBytesMax';
const MB = 1_000_000;

type Settings = Parameters<typeof settingOf>[0];
type SizeLimit = typeof OTHER | typeof MEDIA;

export function hasOwnLimits({ settings }: Settings): boolean {
  return Object.hasOwn(settings, OTHER) || Object.hasOwn(settings, MEDIA);
}

export function isSizeLimit(name: string): name is SizeLimit {
  return name === OTHER || name === MEDIA;
}

/** The limit that applies. Unless the user has set it, it can be above the setting's default. */
export function sizeLimitOf(config: Settings, name: SizeLimit, allFiles = false): number {
  const bytes = settingOf(config, name);
  if (Object.hasOwn(config.settings, name)) return bytes;
  if (name === MEDIA) return Math.max(bytes, sizeLimitOf(config, OTHER, allFiles));
  return allFiles ? NEW_FILE_BYTES_MAX_WHEN_UP : bytes;
}

/** Why a new file is too large, with the ways to let it in. Null if it isn't. */
export function whyTooLarge(
  config: Settings,
  path: string,
  bytes: number,
  allFiles = false,
): Advice | null {
  const otherMax = sizeLimitOf(config, OTHER, allFiles);
  const mediaMax = sizeLimitOf(config, MEDIA, allFiles);
  if (bytes <= Math.min(otherMax, mediaMax)) return null;
  const [setting, bytesMax] = isMedia(path) ? [MEDIA, mediaMax] : [OTHER, otherMax];
  if (bytes <= bytesMax) return null;
  const repair = say`${wn('commit', [workspacePath(path)], { force: true })} takes it, ${wn('config', [setting, roomyLimitFor(bytes)])} takes such files from now on; ${TO_LEAVE_OUT}`;
  const piped = `a new file of ${bytes} bytes, over ${bytesMax}`;
  const [size, limit] = [sizeText(bytes), sizeText(bytesMax)];
  const plain = `a new file ${size === limit ? 'just' : `of ${size},`} over the limit of ${limit}`;
  return { message: byReader({ plain, piped }), repair };
}

export function isMedia(path: string): boolean {
  const ending = /\.(\w+)$/.exec(path)?.[1]?.toLowerCase() ?? '';
  return mediaEndings().includes(ending);
}

export function mediaEndings(): readonly string[] {
  return Object.values(MEDIA_ENDINGS).flatMap((endings) => endings.split(' '));
}

/** A round limit above `bytes`, which the next file of that kind is likely to fit, too. */
function roomyLimitFor(bytes: number): string {
  const fitting = [10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000].find(
    (count) => count * MB > bytes,
  );
  return fitting === undefined ? String(WORKDIR_FILE_BYTES_MAX) : `${fitting}MB`;
}
