/** Finds the projects, flavors, aggregates and hypervisors that settings name in vain, so that no rule is ignored in silence. */

import type { Armed } from '../../../common/dry-run.ts';
import { formatList } from '../../../common/format.ts';
import { plainName, shortName } from '../../../common/names.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { matchesWildcard } from '../../../common/text/wildcard.ts';
import type { Cloud, Hypervisor, ProjectDirectory } from './cloud.ts';
import { projectsCalled } from './projects.ts';

/** A name in a setting. `setting` is its path below the job: `armed`, `options.projects`. */
export type Reference = { readonly setting: string; readonly name: string } & (
  | { readonly kind: 'aggregate' }
  | { readonly kind: 'hypervisor or aggregate' }
  /** Its name is a pattern. */
  | { readonly kind: 'flavor' }
  | { readonly kind: 'hypervisor'; readonly mayBeShort?: true }
  /** `ifShared` says to which projects the setting applies if several have this name. */
  | { readonly kind: 'project'; readonly ifShared: 'all' | 'none' }
);

export interface Mismatch {
  readonly reference: Reference;
  /** False if the setting applies, but perhaps to more than its author meant, or only to future servers. */
  readonly isIgnored: boolean;
  readonly text: string;
}

interface CloudNames {
  readonly hypervisors: readonly Pick<Hypervisor, 'name' | 'aggregates'>[];
  readonly projects: ProjectDirectory;
  /** Those that servers have. */
  readonly flavors?: readonly string[];
}

export function referencesOfArmed(armed: Armed): Reference[] {
  if (typeof armed === 'boolean') return [];
  return 'aggregates' in armed
    ? armed.aggregates.map((name) => ({ setting: 'armed', kind: 'aggregate', name }))
    : armed.projects.map((name) => ({ setting: 'armed', kind: 'project', name, ifShared: 'none' }));
}

/** Asks the cloud only for the kinds of names that occur. Pass `hypervisors` if they have been read already. */
export async function readMismatches(
  cloud: Cloud,
  references: readonly Reference[],
  hypervisors?: CloudNames['hypervisors'],
): Promise<Mismatch[]> {
  const projects = references.flatMap(({ kind, name }) => (kind === 'project' ? [name] : []));
  const hasOthers = projects.length < references.length;
  const servers = references.some(({ kind }) => kind === 'flavor') ? await cloud.trackedServers() : [];
  return findMismatches(references, {
    flavors: [...new Set(servers.flatMap(({ flavor }) => flavor?.name ?? []))],
    hypervisors: hypervisors ?? (hasOthers ? await cloud.hypervisors() : []),
    projects: projects.length > 0 ? await cloud.projects(projects) : { names: {}, isComplete: false },
  });
}

export function findMismatches(references: readonly Reference[], cloud: CloudNames): Mismatch[] {
  const mismatches = references.flatMap((reference) => {
    const problem = findProblem(reference, cloud);
    if (problem === undefined) return [];
    const { setting, kind, name } = reference;
    const opening =
      setting === 'armed' ? 'The job is armed for' : `The option ${setting.replace('options.', '')} names`;
    const text = `${opening} the ${kind} "${plainName(name)}", ${problem.clause}`;
    return [{ reference, isIgnored: problem.isIgnored, text }];
  });
  return [...new Map(mismatches.map((mismatch) => [mismatch.text, mismatch])).values()];
}

interface Problem {
  readonly isIgnored: boolean;
  readonly clause: string;
}

function findProblem(
  reference: Reference,
  { hypervisors, projects, flavors = [] }: CloudNames,
): Problem | undefined {
  const { name } = reference;
  const unlessAmong = (known: readonly string[], clause: string): Problem | undefined => {
    if (known.includes(name)) return undefined;
    const meant = known.find((other) => shortName(other) === name) ?? didYouMean(name, known);
    const suggestion = meant === undefined ? '' : ` Did you mean "${plainName(meant)}"?`;
    return { isIgnored: true, clause: `${clause}${suggestion}` };
  };
  switch (reference.kind) {
    case 'aggregate':
      return unlessAmong(
        hypervisors.flatMap(({ aggregates }) => aggregates),
        'but no hypervisor is in an aggregate of that name.',
      );
    case 'flavor': {
      if (flavors.some((flavor) => matchesWildcard(flavor, name))) return undefined;
      const problem = unlessAmong(flavors, 'but no server has such a flavor at present.');
      return problem && { ...problem, isIgnored: false };
    }
    case 'hypervisor': {
      const names = hypervisors.map((hypervisor) => hypervisor.name);
      const accepted = reference.mayBeShort ? [...names, ...names.map(shortName)] : names;
      return unlessAmong(accepted, 'but there is no hypervisor of that name.');
    }
    case 'hypervisor or aggregate': {
      const shortNames = hypervisors.map((hypervisor) => shortName(hypervisor.name));
      const unique = shortNames.filter(
        (short) => shortNames.indexOf(short) === shortNames.lastIndexOf(short),
      );
      const others = hypervisors.flatMap((hypervisor) => [hypervisor.name, ...hypervisor.aggregates]);
      return unlessAmong([...others, ...unique], 'but none has that name.');
    }
    case 'project': {
      const ids = projectsCalled(name, projects.names);
      if (ids.length > 0) return ids.length === 1 ? undefined : sharedName(ids, reference.ifShared);
      return unlessAmong(
        Object.values(projects.names),
        projects.isComplete
          ? 'but no project has that name or ID.'
          : 'but no project with servers has that name. If the project has no servers yet, give its ID.',
      );
    }
  }
}

function sharedName(ids: readonly string[], ifShared: 'all' | 'none'): Problem {
  const effect = ifShared === 'all' ? 'applies to all of them' : 'applies to none of them';
  return {
    isIgnored: ifShared === 'none',
    clause: `but ${ids.length} projects have that name, so the setting ${effect}. To choose one, give its ID: ${formatList(ids, 5)}.`,
  };
}
