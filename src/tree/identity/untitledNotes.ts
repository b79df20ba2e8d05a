/**
 * A notes program begins each note as an empty `Untitled.md`. Once that file has synced, several people
 * may each turn it into a note of their own. So it is only a placeholder: its first text or title
 * makes a new worknode. An empty file with a chosen name, such as the note of the day, is one document
 * for all who write into it.
 */
import { baseName, parseSuffixedName } from '../paths/names.js';
import { unpackBase, type TreeEntry } from '../snapshot/entry.js';
import { isProse } from '../text/content.js';
import { stemOf } from './matching.js';

/** The names of a new text in Windows and GNOME, and of a new note in each language of Obsidian. */
const DEFAULT_NAMES = `New Text Document, Untitled Document, Untitled, Başlıksız, Bez naslova,
  Bez nazwy, Bez nosaukuma, Bez názvu, Bô miâ-tshing tóng-àn, Chưa đặt tên, Fără titlu, Gan teideal,
  I paemërtuar, Naamloos, Namnlös, Neimenovano, Nimetön, Nomlanmagan, Névtelen, Sans titre,
  Sem título, Sense títol, Senza nome, Sin título, Tak bertajuk, Tanpa judul, Unavngivet, Unbenannt,
  Uten tittel, War azwel, Χωρίς Τίτλο, Без заглавие, Без названия, Без назви, Без назвы, Без наслова,
  ללא כותרת, بدون عنوان, بی\u200cنام, अनशीर्षकम्, शीर्षकविहीन, নামহীন, தலைப்பில்லாதது,
  මාතෘකාවක් නොමැති (Untitled), ยังไม่ได้ตั้งชื่อ, უსათაურო, ርዕስ አልባ, គ្មានចំណងជើង, 未命名, 無題のファイル, 무제`;

/** As in `Untitled 1`, `untitled1`, `Untitled-1` and `New Text Document (2)`. */
const COUNTER = /[ -]?\(?\d+\)?$/;

const folded = (name: string): string => name.trim().normalize().toLowerCase();

const DEFAULT_STEMS: ReadonlySet<string> = new Set(DEFAULT_NAMES.split(',').map(folded));

/** Whether a note has the name that a program gives to each new one. */
export function isUntitled(path: string): boolean {
  if (!isProse(path)) return false;
  const shown = baseName(path);
  const name = parseSuffixedName(shown)?.name ?? shown;
  return DEFAULT_STEMS.has(folded(stemOf(name).replace(COUNTER, '')));
}

/** Whether an entry is an untitled note that has never had text or fields. An emptied note isn't. */
export function isPlaceholder({ path, base }: TreeEntry): boolean {
  if (base === null || !isUntitled(path)) return false;
  const { heads, fields } = unpackBase(base);
  return heads.length === 0 && fields.size === 0;
}
