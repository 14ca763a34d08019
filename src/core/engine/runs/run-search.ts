/** Whether a run concerns the host, the person and the option that somebody is looking for. */
import type { Redis } from 'ioredis';
import { isMapping } from '../../../common/is-mapping.ts';
import { isSameHost } from '../../../common/names.ts';
import { type OwnOptions, optionText } from '../../reports/options-line.ts';
import { parseJournal } from '../execution/journal.ts';
import type { Trigger } from '../job.ts';
import { readHashes } from '../redis/read-hashes.ts';

export interface RunSearch {
  /** One of the run's targets, or the host of a command in a run without targets, with or without its domain. */
  readonly host?: string | undefined;
  /** Who has started the run. Case does not matter. */
  readonly by?: string | undefined;
  /** `name=value`, or only the name or the value of an option that was given. */
  readonly option?: string | undefined;
}

/** Those of these runs that match, in the same order. */
type KeepMatching = <Run extends { readonly id: string }>(runs: readonly Run[]) => Promise<readonly Run[]>;
type Fields = Readonly<Record<string, string>>;

/** The first words of the subjects of notes about machines. */
const MACHINES = ['host', 'hypervisor', 'server', 'machine'];

export function isSearch({ host, by, option }: RunSearch): boolean {
  return (host ?? by ?? option) !== undefined;
}

export async function openSearch(redis: Redis, prefix: string, search: RunSearch): Promise<KeepMatching> {
  if (!isSearch(search)) return async (runs) => runs;
  const [host, by, option] = [search.host, search.by, search.option].map((text) => text?.trim());
  const subjects = host === undefined ? [] : subjectsOf(host, await redis.hkeys(`${prefix}:why`));
  const names = ['trigger', 'endedAt', 'killed', ...(option === undefined ? [] : OPTION_FIELDS)];
  return async (runs) => {
    const keys = runs.map(({ id }) => `${prefix}:run:${id}`);
    const noteKeys = host === undefined ? [] : keys.map((key) => `${key}:notes`);
    const [records, notes] = await Promise.all([
      readHashes(redis, keys, names),
      readHashes(redis, noteKeys, subjects),
    ]);
    const verdicts = records.map(async (fields, i) => {
      if (by !== undefined && !isStartedBy(fields, by)) return false;
      if (option !== undefined && !hasOption(fields, option)) return false;
      if (host === undefined || Object.keys(notes[i]!).length > 0) return true;
      // A target gets its note when the work on it has ended, and a job without targets writes none. Journals can be
      // large, so only these are read.
      const hasAllNotes = fields.endedAt !== undefined && fields.killed === undefined;
      if (hasAllNotes && (await redis.exists(`${keys[i]}:notes`))) return false;
      const journal = parseJournal(Object.entries(await redis.hgetall(`${keys[i]}:journal`)).flat());
      return journal.values().some((step) => isSameHost(step.target ?? step.host ?? '', host));
    });
    const isKept = await Promise.all(verdicts);
    return runs.filter((_, i) => isKept[i]);
  };
}

function subjectsOf(host: string, known: readonly string[]): string[] {
  const similar = known.filter((subject) => {
    const [kind = '', name = ''] = subject.split(' ');
    return MACHINES.includes(kind) && isSameHost(name, host);
  });
  return [...new Set([...MACHINES.map((kind) => `${kind} ${host}`), ...similar])];
}

function isStartedBy({ trigger = '{}' }: Fields, person: string): boolean {
  return (JSON.parse(trigger) as Trigger).by?.toLowerCase() === person.toLowerCase();
}

const OPTION_FIELDS = ['defaults', 'options', 'ownOptions'];

/** An option that was given counts as it is shown, so that no search can confirm a secret in it. */
function hasOption({ defaults = '{}', options = '{}', ownOptions = '{}' }: Fields, wanted: string): boolean {
  const own = JSON.parse(ownOptions) as OwnOptions;
  const [, name, typed = wanted] = /^([\w.-]+)\s*=\s*(.*)$/s.exec(wanted) ?? [];
  // Lists of runs show a value as a shell needs it, and people copy it from there.
  const value = typed.replace(/^(['"])(.*)\1$/s, '$2');
  const isWanted = (text: string): boolean => text === value || text.split(',').includes(value);
  if (name === undefined) return Object.hasOwn(own, wanted) || Object.values(own).some(isWanted);
  const layers: unknown[] = [own, JSON.parse(options), JSON.parse(defaults)];
  const layer = layers.filter(isMapping).find((one) => Object.hasOwn(one, name));
  return layer !== undefined && isWanted(optionText(layer[name]));
}
