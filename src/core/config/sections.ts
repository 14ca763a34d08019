/**
 * Reads top-level sections of a YAML file that has a syntax error elsewhere. It never guesses: each section is
 * parsed on its own, and a section counts as absent only if its key appears nowhere in the file.
 */
import { parseYaml } from './yaml.ts';

const KEY = /^([A-Za-z_][\w-]*)\s*:(?=\s|$)/;
const COMMENT = /(^|\s)#.*$/;

/** The wanted keys with their values, all others with null; undefined if a wanted one is not certain. */
export function readSections(text: string, wanted: readonly string[]): Record<string, unknown> | undefined {
  const lines = text.replace(/^\uFEFF/, '').split(/\r?\n/);
  const first = lines.find((line) => line.replace(COMMENT, '').trim() !== '' && line !== '---') ?? '';
  // A flow mapping with braces has no sections by line.
  if (!KEY.test(first)) return undefined;

  const sections: { key: string; lines: string[] }[] = [];
  for (const line of lines) {
    const key = KEY.exec(line)?.[1];
    if (key !== undefined) sections.push({ key, lines: [line] });
    else sections.at(-1)?.lines.push(line);
  }
  const found: Record<string, unknown> = Object.fromEntries(sections.map(({ key }) => [key, null]));
  for (const key of wanted) {
    const [section, ...more] = sections.filter((one) => one.key === key);
    const others = sections.filter((one) => one !== section).flatMap((one) => one.lines);
    if (more.length > 0) return undefined;
    if (section === undefined) {
      const mention = new RegExp(`\\b${key}\\b`, 'i');
      if (others.some((line) => mention.test(line.replace(COMMENT, '')))) return undefined;
      continue;
    }
    const { data, faults } = parseYaml(section.lines.join('\n'));
    if (faults.length > 0 || typeof data !== 'object' || data === null) return undefined;
    found[key] = (data as Record<string, unknown>)[key];
  }
  return found;
}
