/** The projects that the options of the patch job name. */

import type { Reference } from '../../openstack/fleet/unmatched-settings.ts';
import { USUAL_SERVICE_PROJECTS } from '../../openstack/owners/recipient.ts';
import type { Policy } from './policy.ts';

interface NamingOptions {
  readonly project?: string | undefined;
  readonly policy: Pick<Policy, 'services'>;
}

/** Leaves out the usual names of the services' project, of which a cloud has only one. */
export function referencesOfOptions({ project, policy }: NamingOptions): Reference[] {
  const serviceProjects = policy.services.projects.filter((name) => !USUAL_SERVICE_PROJECTS.includes(name));
  return [
    ...(project === undefined ? [] : [projectIn('project', project, 'all')]),
    ...serviceProjects.map((name) => projectIn('policy.services.projects', name, 'all')),
  ];
}

/** A run says more exactly why an exemption has no effect, so only `check-config` needs these. */
export function referencesOfExemptions({ exemptions }: Pick<Policy, 'exemptions'>): Reference[] {
  return exemptions.flatMap(({ project, server }) =>
    project === undefined
      ? []
      : projectIn('policy.exemptions', project, server === undefined ? 'none' : 'all'),
  );
}

function projectIn(option: string, name: string, ifShared: 'all' | 'none'): Reference {
  return { setting: `options.${option}`, kind: 'project', name, ifShared };
}
