/** The short stories that once broke a promise. They are stored whole, so that a new kind of event does not change them. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Story } from './story.ts';

const FOLDER = join(import.meta.dirname, 'replays');

export function listReplays(): string[] {
  return readdirSync(FOLDER).map((file) => file.replace(/\.json$/, ''));
}

export function readReplay(name: string): Story {
  const file = join(FOLDER, `${name}.json`);
  if (!existsSync(file)) throw new Error(`There is no replay "${name}". The replays are in ${FOLDER}.`);
  return JSON.parse(readFileSync(file, 'utf8')) as Story;
}

/** Returns the path of its file. */
export function keepReplay(name: string, story: Story): string {
  const file = join(FOLDER, `${name}.json`);
  writeFileSync(file, `${JSON.stringify(story, undefined, 2)}\n`);
  return file;
}
