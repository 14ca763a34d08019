/** The short stories that once broke a promise, and those that catch a mutant. They are stored whole, so that a new kind of event does not change them. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Story } from './story.ts';

const FOLDER = join(import.meta.dirname, 'replays');
const OF_MUTANTS = join(import.meta.dirname, 'mutant-stories');

export function listReplays(): string[] {
  return readdirSync(FOLDER).map((file) => file.replace(/\.json$/, ''));
}

export function readReplay(name: string): Story {
  const file = [FOLDER, OF_MUTANTS].map((folder) => join(folder, `${name}.json`)).find(existsSync);
  if (file === undefined) throw new Error(`There is no replay "${name}". The replays are in ${FOLDER}.`);
  return JSON.parse(readFileSync(file, 'utf8')) as Story;
}

/** Returns the path of its file. */
export function keepReplay(name: string, story: Story): string {
  const file = join(FOLDER, `${name}.json`);
  writeFileSync(file, `${JSON.stringify(story, undefined, 2)}\n`);
  return file;
}
