/** Where the pages of the manual are in the console. This file is cheap to load, unlike the rest of its folder. */

/** A page or a section as messages name it, such as `docs/guides/backup.md#restore`. A test finds every such name. */
export type ManualPlace = `docs/${string}.md` | `docs/${string}.md#${string}`;

/** Splits a text so that every second part is a place. */
export const MANUAL_PLACE = /(?<![\w/.-])(docs\/[\w/-]+\.md(?:#[\w-]+)?)/;

export const MANUAL_PATH = '/manual';
export const INDEX_FILE = 'docs/README.md';
/** The only page outside `docs/`. */
export const CHANGELOG_FILE = 'CHANGELOG.md';

/** The address of a place, of the changelog, or of an image below `docs/`. */
export function manualPath(place: string): string {
  return place
    .replace(INDEX_FILE, 'docs')
    .replace(CHANGELOG_FILE, 'docs/changelog')
    .replace(/^docs/, MANUAL_PATH)
    .replace(/\.md(?=#|$)/, '');
}
