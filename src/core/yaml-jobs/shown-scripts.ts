/**
 * Gives people the text of a YAML job's scripts, with secrets masked. Scripts are not put into the reports of runs,
 * because those are mailed, and everybody may read them.
 */
import { formatList } from '../../common/format.ts';
import { once } from '../../common/once.ts';
import { rootJobOf } from '../../common/run-names.ts';
import { type Config, secretsIn } from '../config/read-config.ts';
import type { RunSummary, Runs } from '../engine/runs/runs.ts';
import { within } from '../engine/within.ts';
import { textRedactor } from '../installation/redact.ts';
import type { Definition, YamlStep } from './definition.ts';

export interface StepScript {
  readonly step: string;
  readonly file?: string | undefined;
  readonly text: string;
}

/** The scripts of one version of a job, before masking. */
export interface JobScripts extends Pick<Definition, 'restricted'> {
  /** The jobs whose secrets they may be given. */
  readonly jobs: readonly string[];
  readonly unmasked: readonly StepScript[];
}

type ShownScripts =
  | { readonly kind: 'shown'; readonly scripts: readonly StepScript[] }
  | { readonly kind: 'withheld'; readonly unreadableSecrets: readonly string[] };

export type MaskScripts = (found: JobScripts) => Promise<ShownScripts>;

/** Undefined if the job has no scripts, or if only a newer release can read its stored definition. */
export async function findScripts(source: string | undefined): Promise<JobScripts | undefined> {
  if (source === undefined) return undefined;
  // A site without YAML jobs never loads their code.
  const { restoreDefinition } = await import('./yaml-job.ts');
  try {
    const { name, restricted, steps, onError, finally: finallySteps } = restoreDefinition(source);
    const unmasked = [...steps, ...onError, ...finallySteps].flatMap(scriptsOfStep);
    return unmasked.length === 0 ? undefined : { jobs: [name], restricted, unmasked };
  } catch {
    return undefined;
  }
}

/** The scripts with which the run started, even if the job has changed since. */
export async function findScriptsOfRun(
  runs: Runs,
  { id, job, definition }: Pick<RunSummary, 'id' | 'job' | 'definition'>,
): Promise<JobScripts | undefined> {
  const found = await findScripts(await runs.sourceOf(definition));
  return found && { ...found, jobs: [job, rootJobOf(id)] };
}

function scriptsOfStep({ label, action: { script }, handler }: YamlStep): StepScript[] {
  return [...(script ? [{ step: label, ...script }] : []), ...handler.flatMap(scriptsOfStep)];
}

/** Each secret is read once. `waitMs` limits how long a call waits for that. */
export function scriptMasker(config: Config, waitMs: number): MaskScripts {
  const grants = Object.entries(config.secrets).map(([name, grant]) => ({
    ...grant,
    name,
    read: once(grant.read),
  }));
  return async ({ jobs, unmasked }) => {
    const readings = await Promise.all(
      grants.map(async (grant) => {
        const isOwn = grant.jobs.some((job) => jobs.includes(job));
        // A vault is asked only on behalf of the jobs that may use the secret.
        const mayRead = isOwn || !grant.from.startsWith('cmd:');
        const secret = mayRead ? await within(waitMs, grant.read()).catch(() => undefined) : undefined;
        return { name: grant.name, isOwn, secret };
      }),
    );
    const unreadableSecrets = readings
      .filter(({ isOwn, secret }) => isOwn && !secret)
      .map(({ name }) => name);
    if (unreadableSecrets.length > 0) return { kind: 'withheld', unreadableSecrets };
    const mask = textRedactor([...secretsIn(config), ...readings.flatMap(({ secret }) => secret ?? [])]);
    return { kind: 'shown', scripts: unmasked.map((script) => ({ ...script, text: mask(script.text) })) };
  };
}

export function explainWithheld(secrets: readonly string[]): string {
  const names = `${secrets.length === 1 ? 'secret' : 'secrets'} ${formatList(secrets)}`;
  return `The scripts are not shown, because the ${names} could not be read for masking. To see why, run: nightshift check-config --connect`;
}
