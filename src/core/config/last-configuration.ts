/** The copy of the configuration that a daemon last ran with, and other stand-ins for a file that has errors. */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { valueIn } from './read-config.ts';
import { readSections } from './sections.ts';
import { parseYaml } from './yaml.ts';

export interface StandIn {
  readonly text: string;
  /** False if it has only the location of the data, so that the site's rules are unknown. */
  readonly isComplete: boolean;
}

const COPY = 'last-configuration.yaml';
const LOCATION_KEYS = ['redis', 'stateDir'];
const HELPFUL_KEYS = ['timezone', 'dryRun', 'jobsDir'];

export async function keepLastConfiguration(stateDir: string, text: string): Promise<void> {
  const next = join(stateDir, `${COPY}.${process.pid}`);
  await writeFile(next, text, { mode: 0o600 });
  await rename(next, join(stateDir, COPY));
}

export function readLastConfiguration(stateDir: string): Promise<string | undefined> {
  return readFile(join(stateDir, COPY), 'utf8').catch(() => undefined);
}

/** What to try in place of the `faulty` text, the best first. */
export async function standInsForConfig(stateDir: string, faulty: string): Promise<StandIn[]> {
  const last = await readLastConfiguration(stateDir);
  const yaml = parseYaml(faulty);
  const valueAt = (key: string): unknown =>
    valueIn(yaml.faults.length === 0 ? yaml.data : readSections(faulty, [key]), key);
  const only = (keys: readonly string[]): StandIn => ({
    text: JSON.stringify(Object.fromEntries(keys.map((key) => [key, valueAt(key)]))),
    isComplete: false,
  });
  return [
    ...(last === undefined ? [] : [{ text: last, isComplete: true }]),
    only([...LOCATION_KEYS, ...HELPFUL_KEYS]),
    only(LOCATION_KEYS),
  ];
}
