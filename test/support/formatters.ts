/** A program's text, and what formatters do to it. */

/** A class with ten lines for each method. */
export function program(methods: number): string {
  const method = (at: number): string[] => [
    `  step${at}(items) {`,
    `    for (const item of items.of('kind${at}')) {`,
    ...[0, 1, 2, 3, 4].map((line) => `      this.total${line} += price(item, ${at * 5 + line});`),
    '    }',
    '  }',
    '',
  ];
  const body = Array.from({ length: methods }, (_, at) => method(at)).flat();
  return ['export class Part {', ...body, '}', ''].join('\n');
}

export const FORMATTERS = {
  'doubles the indentation': (text) => text.replace(/^ +/gm, '$&$&'),
  'indents with tabs': (text) => text.replace(/^ +/gm, (spaces) => '\t'.repeat(spaces.length / 2)),
  'changes quotes and semicolons': (text) => text.replaceAll("'", '"').replaceAll(';', ''),
  'breaks the lines': (text) => text.replace(/ \+= /g, ' +=\n        '),
  'joins all lines': (text) => text.replace(/\n */g, ' '),
} satisfies Record<string, (text: string) => string>;
