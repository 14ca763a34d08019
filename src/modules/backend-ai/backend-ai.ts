/** Components, installed releases and compute sessions of a Backend.AI cluster. */

import { formatCount, formatList } from '../../common/format.ts';
import { fillPlaceholders } from '../../common/text/placeholders.ts';

/** In start order; they are stopped in reverse order. */
export const COMPONENTS = {
  manager: { package: 'manager', unit: 'backendai-manager' },
  'storage-proxy': { package: 'storage-proxy', unit: 'backendai-storage-proxy' },
  'agent-watcher': { package: 'agent', unit: 'backendai-watcher' },
  agent: { package: 'agent', unit: 'backendai-agent' },
  wsproxy: { package: 'wsproxy', unit: 'backendai-wsproxy' },
  'app-proxy-coordinator': { package: 'appproxy-coordinator', unit: 'backendai-app-proxy-coordinator' },
  'app-proxy-worker': { package: 'appproxy-worker', unit: 'backendai-app-proxy-worker' },
  webserver: { package: 'webserver', unit: 'backendai-webserver' },
} as const;

export type BackendAiComponent = keyof typeof COMPONENTS;

export type ComponentHosts = Readonly<Partial<Record<BackendAiComponent, readonly string[]>>>;

/** One component on one host. */
export type InstalledComponent = {
  readonly component: BackendAiComponent;
  readonly host: string;
  /** Folder of its Python environment. */
  readonly environment: string;
};

export type InstalledPart = InstalledComponent & {
  /** The installed release; null if none is installed. */
  readonly release: string | null;
  /** Its package, and others that are released together with it, such as accelerator plugins of an agent. */
  readonly packages: readonly string[];
  readonly runs: boolean;
};

/** A Python environment, and the packages that Nightshift upgrades in it. */
export type PythonEnvironment = {
  readonly host: string;
  readonly environment: string;
  readonly packages: readonly string[];
};

/** In the order of `COMPONENTS`. `{{ package }}` in `environment` stands for the package name, which is `agent` for the watcher, too. */
export function listInstalledComponents(
  hosts: ComponentHosts,
  environment: string,
): readonly InstalledComponent[] {
  return (Object.keys(COMPONENTS) as BackendAiComponent[]).flatMap((component) =>
    (hosts[component] ?? []).map((host) => ({
      component,
      host,
      environment: fillPlaceholders(environment, { package: COMPONENTS[component].package }),
    })),
  );
}

export function isSamePart(a: InstalledComponent, b: InstalledComponent): boolean {
  return a.component === b.component && a.host === b.host;
}

export function packageOf(component: BackendAiComponent): string {
  return `backend.ai-${COMPONENTS[component].package}`;
}

/** The release that all parts have. Refused if they differ or one is not running: a person has to repair that first. */
export function releaseOf(
  parts: readonly InstalledPart[],
): { readonly release: string } | { readonly refused: string } {
  const found = Map.groupBy(parts, ({ release }) => release);
  const [release] = found.keys();
  if (found.size > 1 || typeof release !== 'string') {
    const says = [...found].map(
      ([release, those]) => `${formatParts(those)} (${release ?? 'not installed'})`,
    );
    return { refused: `the components have different releases installed: ${formatList(says)}` };
  }
  const stopped = parts.filter(({ runs }) => !runs);
  return stopped.length === 0
    ? { release }
    : { refused: `these components are not running: ${formatParts(stopped)}` };
}

/** Each environment once: parts may share one, and two pip processes must not change it at the same time. */
export function environmentsOf(parts: readonly PythonEnvironment[]): readonly PythonEnvironment[] {
  const shared = Map.groupBy(parts, ({ host, environment }) => `${host}:${environment}`);
  return [...shared.values()].map((those) => ({
    host: those[0]!.host,
    environment: those[0]!.environment,
    packages: [...new Set(those.flatMap(({ packages }) => packages))],
  }));
}

/** `manager on m1 and agent on a1`. */
export function formatParts(parts: readonly InstalledComponent[]): string {
  return formatList(
    parts.map(({ component, host }) => `${component} on ${host}`),
    6,
  );
}

/** One container of a compute session; a session may have several. */
export type ComputeSession = { readonly id: string; readonly host: string };

/** Lists the running containers that agents have created. */
export const LIST_SESSIONS = [
  'docker',
  'ps',
  '--filter=label=ai.backend.kernel-id',
  '--format={{.ID}} {{.Label "ai.backend.session-id"}}',
];

/** Parses the output of `LIST_SESSIONS` on a host. A container without a session label counts as a session of its own. */
export function readSessions(host: string, text: string): readonly ComputeSession[] {
  return text.split('\n').flatMap((line) => {
    const [container, session] = line.trim().split(' ');
    return container ? { id: session ?? container, host } : [];
  });
}

/** `2 compute sessions on a1 and a2`. */
export function formatSessions(sessions: readonly ComputeSession[]): string {
  const ids = new Set(sessions.map(({ id }) => id));
  const hosts = [...new Set(sessions.map(({ host }) => host))];
  return `${formatCount(ids.size, 'compute session')} on ${formatList(hosts, 6)}`;
}
