/** What a user can read at one moment: the API's JSON, the evidence and the metrics. */
import { CAMPAIGN } from './site/settings.ts';
import type { Site } from './site/site.ts';

export interface Status {
  readonly facts: readonly { readonly label: string; readonly text: string }[];
  readonly needs: readonly { readonly headline: string; readonly run?: string }[];
  readonly sections: readonly { readonly key: string; readonly items?: readonly object[] }[];
}

export interface EvidenceRow {
  readonly machine: string;
  readonly state: string;
  readonly package?: string;
  readonly version?: string;
  readonly runningSince?: string;
}

interface FixEvidence {
  readonly hypervisors: readonly {
    readonly hypervisor: string;
    readonly state: string;
    readonly protected: boolean;
  }[];
}

export type Views = Awaited<ReturnType<typeof readViews>>;

export async function readViews(site: Site) {
  const { read, readJson } = site;
  const status = await readJson<Status>('/status');
  const { hypervisors } = await readJson<{ hypervisors: { name: string; label: string }[] }>('/hypervisors');
  const { updates } = await readJson<{ updates: EvidenceRow[] }>(
    '/security-updates/evidence?from=2027-01-01',
  );
  const { breakers } = await readJson<{ breakers: { name: string; state: string }[] }>('/breakers');
  const samples = (await read('/metrics')).matchAll(/^nightshift_patch_machines\{state="(.+)"\} (\d+)$/gm);
  return {
    status,
    statusText: textOf(status.sections),
    latestReport: site.history.during(['project misspelt'], site.world.now)[0] ? await readReport(site) : '',
    fixes: await Promise.all(
      site.history.fixes.map(async (fix) => ({
        fix,
        ...(await readJson<FixEvidence>(`/fixes/${fix.name}/evidence`)),
      })),
    ),
    hypervisors,
    evidence: updates,
    openBreakers: breakers.filter(({ state }) => state === 'open').map(({ name }) => name),
    /** The metric of machines by state. */
    machines: new Map([...samples].map(([, state = '', count]) => [state, Number(count)])),
  };
}

/** The report of the latest campaign. */
async function readReport({ readJson }: Site): Promise<string> {
  const { runs } = await readJson<{ runs: { id: string }[] }>(`/runs?job=${CAMPAIGN}&limit=1`);
  return runs[0] === undefined
    ? ''
    : textOf((await readJson<{ report?: object }>(`/runs/${runs[0].id}`)).report);
}

/** Every text in a piece of JSON, each on a line of its own. */
export function textOf(json: unknown): string {
  if (typeof json === 'string') return json;
  return typeof json === 'object' && json !== null ? Object.values(json).map(textOf).join('\n') : '';
}
