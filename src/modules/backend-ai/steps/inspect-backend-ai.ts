/** Inspects the hosts of a Backend.AI cluster: what is installed and running, and what can be installed. */

import { PermanentError } from '../../../common/errors.ts';
import type { StepScope } from '../../../core/context.ts';
import {
  type InstalledComponent,
  type InstalledPart,
  isSamePart,
  type PythonEnvironment,
  packageOf,
} from '../backend-ai.ts';
import { otherPythonFor, readInstalled, readPublished } from '../releases.ts';
import { environmentsAt } from '../replacements.ts';
import type { Hop } from '../upgrade-path.ts';
import {
  asOwner,
  type Ctx,
  formatFailure,
  managerOf,
  onEach,
  outputOf,
  partsAt,
  partsIn,
  runShort,
  unitOf,
} from './ask-backend-ai.ts';

export const LONG_READ = { effect: 'read', timeoutMs: 30 * 60_000 } as const;
const RESOLVE_MS = 20 * 60_000;

/**
 * Takes three arguments for each component: its systemd unit ($1), its Python environment ($2) and its package ($3).
 * Prints a line `unit NAME` for each, followed by the state of the unit and the installed packages.
 */
const INSPECT_SCRIPT = `
while [ $# -gt 0 ]; do
  [ -x "$2/bin/pip" ] || { echo "there is no Python environment in $2" >&2; exit 3; }
  echo "unit $1"
  systemctl show --property=ActiveState,NRestarts "$1"
  "$2/bin/pip" show "$3" 2>/dev/null && "$2/bin/pip" list --not-required --format=freeze
  shift 3
done
exit 0`;

type InspectedPart = InstalledPart & {
  /** It is running, and systemd has not restarted it since its start. */
  readonly isSteady: boolean;
};

/** The parts that the installed release has, according to the first manager. */
export async function inspectInstallation(ctx: Ctx, scope: StepScope): Promise<readonly InspectedPart[]> {
  const [manager] = await inspectParts(ctx, scope, [managerOf(ctx)]);
  return inspectParts(ctx, scope, manager?.release ? partsAt(ctx, manager.release) : partsIn(ctx));
}

export async function inspectParts(
  ctx: Ctx,
  scope: StepScope,
  all: readonly InstalledComponent[],
): Promise<readonly InspectedPart[]> {
  const hosts = [...Map.groupBy(all, ({ host }) => host)];
  const partsByHost = await onEach(hosts, async ([host, parts]) => {
    const scriptArguments = parts.flatMap((part) => [
      unitOf(part),
      part.environment,
      packageOf(part.component),
    ]);
    const output = await outputOf(ctx, {
      host,
      argv: asOwner(ctx, ['sh', '-c', INSPECT_SCRIPT, 'look', ...scriptArguments]),
      scope,
    });
    const sections = output.split(/^unit .*$/m).slice(1);
    return sections.map((text, i) => parseInspection(parts[i]!, text));
  });
  return partsByHost.flat();
}

function parseInspection(part: InstalledComponent, text: string): InspectedPart {
  const runs = /^ActiveState=active$/m.test(text);
  const isSteady = runs && !/^NRestarts=[1-9]/m.test(text);
  return { ...part, ...readInstalled(text, packageOf(part.component)), runs, isSteady };
}

/** All releases in the package index, including those that need another Python version than the installed one. */
export async function readPublishedReleases(
  ctx: Ctx,
  scope: StepScope,
  { host, environment }: InstalledComponent = managerOf(ctx),
  name = packageOf('manager'),
): Promise<readonly string[]> {
  const versions = ['index', 'versions', '--ignore-requires-python', name];
  const argv = asOwner(ctx, [`${environment}/bin/pip`, ...versions]);
  return readPublished(await outputOf(ctx, { host, argv, scope }));
}

/** Permanent error if the backup command does not exist. Checked early, before anything is stopped. */
export async function assertBackupCommand(ctx: Ctx, scope: StepScope): Promise<void> {
  const { host } = managerOf(ctx);
  const [program = ''] = ctx.options.backup;
  const { exit } = await runShort(ctx, {
    host,
    argv: ['sh', '-c', 'command -v "$1"', 'look', program],
    scope,
  });
  if (exit === 0) return;
  throw new PermanentError(
    `the upgrade was not started. The backup command ${program} was not found on ${host}. Check the \`backup\` option`,
  );
}

/**
 * The Python version that a release needs; null if the installed one is suitable. Permanent error if the release cannot be
 * installed. Dependencies are resolved once for each set of packages, because that may download them.
 */
export function findRequiredPython(
  ctx: Ctx,
  { from, to: release }: Hop,
  installed: readonly InstalledPart[],
): Promise<string | null> {
  // Components that the release adds have no environment yet.
  const present = partsAt(ctx, from);
  const kept = partsAt(ctx, release).filter((part) => present.some((one) => isSamePart(one, part)));
  const environments = environmentsAt(release, kept, installed);
  const label = `Check that ${release} can be installed`;
  return ctx.step(`${release}: see whether it can be installed`, { ...LONG_READ, label }, async (scope) => {
    const needs = await onEach(environments, async (environment) => {
      const { host } = environment;
      const isFirstWithThesePackages =
        environment === environments.find(({ packages }) => packages.join() === environment.packages.join());
      const argv = pipInstallCommand(ctx, environment, {
        release,
        options: isFirstWithThesePackages ? ['--dry-run'] : ['--dry-run', '--no-deps'],
      });
      const answer = await runShort(ctx, { host, argv, scope }, RESOLVE_MS);
      if (answer.exit === 0) return null;
      const python = otherPythonFor(release, answer.stderr);
      if (python !== undefined) return python;
      throw new PermanentError(`${release} cannot be installed on ${host}: ${formatFailure(answer)}`);
    });
    return needs.find((python) => python !== null) ?? null;
  });
}

export function pipInstallCommand(
  ctx: Ctx,
  { environment, packages }: PythonEnvironment,
  { release, options = [] }: { readonly release: string; readonly options?: readonly string[] },
): readonly string[] {
  const wanted = packages.map((name) => `${name}==${release}`);
  const install = ['install', '--disable-pip-version-check', '--upgrade'];
  return asOwner(ctx, [`${environment}/bin/pip`, ...install, ...options, ...wanted]);
}
