/** Makes a storage's own explanation fit into an error message. */
const SAID_CHARS_MAX = 500;

/** One line, without the control characters that could steer a terminal. */
export function serverWords(text: string): string {
  return text
    .replace(/[\s\p{C}]+/gu, ' ')
    .trim()
    .slice(0, SAID_CHARS_MAX);
}
