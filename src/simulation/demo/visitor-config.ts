/** Keeps the configuration that the visitor edits up to date with the demo, whose ports and time zone change at each start. */
import { existsSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { type Document, isMap, parseDocument, stringify } from 'yaml';
import { isMapping } from '../../common/is-mapping.ts';
import type { Folder } from './folder.ts';

export const CONFIG_FILE = 'nightshift.yaml';
/** What the demo has last proposed for that file. Whatever differs from it is the visitor's. */
const PROPOSED_FILE = 'proposed.json';
/** A second name of the configuration, which released tutorials use. */
const PRACTICE_FILE = 'practice.yaml';
const HEADER = `# These settings are based on those of nightshift init, but are armed, and for every day of the week.
# The demo has only two nights, so its rings lack the wave of ten hypervisors. With --fleet, it has no rings.
# Its option owners allows it to restart servers that cannot move, after a notice.
# Edit them, and run nightshift reload. The demo keeps your edits; to drop them, delete this file.
`;

/** A file with a syntax error is left as it is, for the daemon to report. */
export function proposeConfig(folder: Folder, settings: object): void {
  const json = JSON.stringify(settings);
  const [current, before] = [CONFIG_FILE, PROPOSED_FILE].map((name) =>
    existsSync(folder.at(name)) ? readFileSync(folder.at(name), 'utf8') : undefined,
  );
  const text =
    current === undefined || before === undefined
      ? HEADER + stringify(JSON.parse(json))
      : mergeSettings(current, { before: JSON.parse(before), after: JSON.parse(json) });
  if (text === undefined) return;
  const files = Object.entries({ [CONFIG_FILE]: text, [PROPOSED_FILE]: json });
  for (const [name, content] of files) writeFileSync(folder.at(`${name}.new`), content, { mode: 0o600 });
  for (const [name] of files) renameSync(folder.at(`${name}.new`), folder.at(name));
  rmSync(folder.at(PRACTICE_FILE), { force: true });
  symlinkSync(CONFIG_FILE, folder.at(PRACTICE_FILE));
}

interface Change {
  readonly before: unknown;
  readonly after: unknown;
}

/** Applies the change to every value that the visitor has left alone, and keeps comments. Undefined if `text` is no YAML mapping. */
export function mergeSettings(text: string, change: Change): string | undefined {
  const document = parseDocument(text);
  if (document.errors.length > 0 || !isMap(document.contents)) return undefined;
  applyChange(document, [], document.toJS(), change);
  return document.toString({ lineWidth: 0 });
}

function applyChange(
  document: Document,
  path: readonly string[],
  current: unknown,
  { before, after }: Change,
): void {
  if (isDeepStrictEqual(before, after)) return;
  const earlier = before ?? {};
  if (isMap(document.getIn(path)) && isMapping(current) && isMapping(earlier) && isMapping(after)) {
    for (const key of Object.keys({ ...earlier, ...after }))
      applyChange(document, [...path, key], current[key], { before: earlier[key], after: after[key] });
    return;
  }
  if (!isDeepStrictEqual(current, before)) return;
  if (after === undefined) document.deleteIn(path);
  else document.setIn(path, document.createNode(after));
}
