/**
 * The replacement of wsproxy by the app proxy in Backend.AI 25.13.0. A site that upgrades past it configures the hosts of
 * both, and each release is run with the components that it has.
 */
import { formatList } from '../../common/format.ts';
import {
  type ComponentHosts,
  environmentsOf,
  type InstalledComponent,
  type InstalledPart,
  isSamePart,
  type PythonEnvironment,
  packageOf,
} from './backend-ai.ts';
import { isAtLeast } from './releases.ts';
import type { Hop } from './upgrade-path.ts';

const SINCE = '25.13.0';
const SUCCESSORS = ['app-proxy-coordinator', 'app-proxy-worker'] as const;

export function componentsAt(hosts: ComponentHosts, release: string): ComponentHosts {
  if (hosts.wsproxy === undefined) return hosts;
  const absent: readonly string[] = isAtLeast(release, SINCE) ? ['wsproxy'] : SUCCESSORS;
  return Object.fromEntries(Object.entries(hosts).filter(([component]) => !absent.includes(component)));
}

export function replacesWsproxy(hosts: ComponentHosts, { from, to }: Hop): boolean {
  return hosts.wsproxy !== undefined && !isAtLeast(from, SINCE) && isAtLeast(to, SINCE);
}

/** What is installed for these parts in a release. A part that is not `installed` yet gets only its own package. */
export function environmentsAt(
  release: string,
  parts: readonly InstalledComponent[],
  installed: readonly InstalledPart[],
): readonly PythonEnvironment[] {
  const exists = (name: string) => name !== packageOf('wsproxy') || !isAtLeast(release, SINCE);
  return environmentsOf(
    parts.map((part) => {
      const packages = installed.find((one) => isSamePart(one, part))?.packages ?? [
        packageOf(part.component),
      ];
      return { ...part, packages: packages.filter(exists) };
    }),
  );
}

/** Why these upgrades would leave the site without a proxy; undefined if they would not. */
export function whyNoSuccessor(hosts: ComponentHosts, hops: readonly Hop[]): string | undefined {
  const hop = hops.find((one) => replacesWsproxy(hosts, one));
  if (hop === undefined || SUCCESSORS.every((component) => hosts[component] !== undefined)) return undefined;
  return `${hop.to} replaces wsproxy with ${formatList(SUCCESSORS)}. Add their hosts to the \`components\` option, and keep wsproxy in that option too. The new components do not have to be installed yet. To upgrade as far as possible without them, use --option release=${hop.from}`;
}

/** The manual step. `alembicIni`: where the job expects the coordinator's Alembic configuration. */
export function describeReplacement(alembicIni: string): string {
  return `replace wsproxy with ${formatList(SUCCESSORS)}: disable the unit backendai-wsproxy; create Python environments, configuration files and systemd units for the new components; create the coordinator's database and ${alembicIni}; and point the resource groups at the coordinator (the job installs, migrates and starts the new components)`;
}
