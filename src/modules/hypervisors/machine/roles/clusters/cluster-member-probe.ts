/** Probe of a cluster member on its machine: its health, and which of its systemd units run old code. */
import { asRoot } from '../../../../../core/hosts/as-root.ts';
import type { CommandResult } from '../../../../../core/hosts/host.ts';
import { KINDS, type MemberHealth } from './cluster-kinds.ts';
import type { ClusteredService } from './cluster-schema.ts';

export type SystemdUnit = {
  readonly name: string;
  /** systemd invocation ID, which changes with every start. */
  readonly invocation: string;
  /** Why it needs a restart; absent if it does not. */
  readonly why?: string;
  /** The code of `why`. It is stored, so never rename it. */
  readonly sign?: string;
  /** Its state, such as failed; absent if it is active. */
  readonly off?: string;
};

export interface MemberState extends MemberHealth {
  readonly units: readonly SystemdUnit[];
}

/**
 * Shell script that changes nothing. `$1` is the probe of the cluster kind, `$2` the client that this probe calls, `$3`
 * the site's health check and `$4` its leader check. Each may be empty. The remaining arguments are systemd units.
 *
 * `tell NAME COMMAND` prints a section for `parseSection`: `NAME=EXIT`, and each line of output as `NAME:LINE`.
 * `of PROPERTY` prints a property of the current unit. Each unit gets a line `unit=NAME STATE INVOCATION`. If the unit
 * runs old code, one or both of these lines follow:
 *
 * - `updated=`: its unit file was replaced after its start, as a package update does. Files below /run are rewritten at
 *   any time and do not count.
 * - `replaced=FILE`: a file that it executes was deleted, such as an updated library.
 */
const PROBE = `
tell() {
  what=$1; shift
  said=$("$@" 2>&1); echo "$what=$?"
  printf '%s\\n' "$said" | sed "s/^/$what:/"
}
[ -z "$1" ] || tell kind sh -c "client() { $2 \\"\\$@\\"; }
$1"
[ -z "$3" ] || tell check sh -c "$3"
[ -z "$4" ] || tell leads sh -c "$4"
shift 4
export TZ=UTC LC_ALL=C
of() { systemctl show --value -p "$1" "$unit"; }
for unit; do
  state=$(of ActiveState)
  echo "unit=$unit $state $(of InvocationID)"
  [ "$state" = active ] || continue
  file=$(of FragmentPath) began=$(of ExecMainStartTimestamp) group=$(of ControlGroup)
  if [ -n "$began" ] && [ "\${file#/run/}" = "$file" ] &&
    [ "$(stat -L -c %Z "$file")" -gt "$(date -d "$began" +%s)" ]; then echo updated=; fi
  for pid in $(cat "/sys/fs/cgroup$group/cgroup.procs" "/sys/fs/cgroup/systemd$group/cgroup.procs" 2>/dev/null); do
    sed -n 's,^[^ ]* r-xp .* \\(/\\(usr\\|opt\\|lib\\|bin\\|sbin\\).*\\) (deleted)$,replaced=\\1,p' "/proc/$pid/maps" 2>/dev/null
  done | head -n 1
done
echo told=`;

export function memberProbe({
  kind,
  client,
  check = '',
  leads = '',
  units,
}: ClusteredService): readonly string[] {
  const clusterKind = kind === undefined ? undefined : KINDS[kind];
  const words = [clusterKind?.probe ?? '', client ?? clusterKind?.client ?? '', check, leads];
  return asRoot(['sh', '-c', PROBE, 'member', ...words, ...units]);
}

/** Parses the output of the probe. A member is healthy only if every check that the site has configured says so. */
export function parseMember(service: ClusteredService, { exit, stdout, stderr }: CommandResult): MemberState {
  // The probe prints this line last, so it is missing if the probe ended early.
  if (!/^told=$/m.test(stdout))
    return unknownMember(
      splitLines(stderr).at(-1) ?? `the output of the health check is incomplete (exit ${exit})`,
    );
  const { units, health: unitHealth } = readUnits(stdout);
  const isRunning = units.length === 0 || units.some((unit) => !unit.off);
  const reported = readKind(service, stdout, { isRunning });
  const firstFault = [unitHealth, reported, readCheck(service, stdout)].find(
    (health) => health?.whyUnhealthy !== undefined,
  );
  const leads = reported.leads === true || parseSection(stdout, 'leads')?.exit === 0;
  return { ...reported, ...firstFault, leads, units };
}

/** A member about which nothing is known. Others cannot count on it, and it may still be needed. */
export function unknownMember(why: string): MemberState {
  return { units: [], whyUnhealthy: why, whyNeeded: why };
}

function readKind(
  { kind, members }: ClusteredService,
  stdout: string,
  { isRunning }: { readonly isRunning: boolean },
): MemberHealth {
  if (kind === undefined) return {};
  const section = parseSection(stdout, 'kind');
  if (section?.exit === 0) return KINDS[kind].read(section.output, members.length);
  const whyUnhealthy = `the member is not responding: ${formatFault(section)}`;
  return KINDS[kind].mustAgree && isRunning ? { whyUnhealthy, whyNeeded: whyUnhealthy } : { whyUnhealthy };
}

function readCheck({ check }: ClusteredService, stdout: string): MemberHealth {
  const section = parseSection(stdout, 'check');
  if (check === undefined || section?.exit === 0) return {};
  return { whyUnhealthy: `the health check failed: ${formatFault(section)}` };
}

function readUnits(stdout: string): {
  readonly units: readonly SystemdUnit[];
  readonly health?: MemberHealth;
} {
  const parts = stdout.split(/^unit=/m).slice(1);
  const units = parts.map((part): SystemdUnit => {
    const [name = '', state = '', invocation = ''] = part.split('\n')[0]!.split(' ');
    const off = state === 'active' ? undefined : state;
    return { name, invocation, ...restartReason(name, part), off };
  });
  const inactive = units.find(({ off }) => off !== undefined);
  if (inactive === undefined) return { units };
  const whyUnhealthy = `${inactive.name} is ${inactive.off}`;
  // A failed unit may be restarted. One that is starting or stopping is left alone, and a stopped one may be somebody's work.
  return {
    units,
    health: inactive.off === 'failed' ? { whyUnhealthy } : { whyUnhealthy, whyNeeded: whyUnhealthy },
  };
}

function restartReason(name: string, output: string): Pick<SystemdUnit, 'why' | 'sign'> {
  if (/^updated=$/m.test(output)) return { why: `${name} was updated`, sign: `updated:${name}` };
  const file = /^replaced=(.*)$/m.exec(output)?.[1];
  return file
    ? { why: `${name} is still using the old version of ${file}`, sign: `replaced:${name}:${file}` }
    : {};
}

interface ProbeSection {
  readonly exit: number;
  readonly output: string;
}

function parseSection(stdout: string, sectionName: string): ProbeSection | undefined {
  const exit = new RegExp(`^${sectionName}=(\\d+)$`, 'm').exec(stdout)?.[1];
  if (exit === undefined) return undefined;
  const lines = [...stdout.matchAll(new RegExp(`^${sectionName}:(.*)$`, 'gm'))].map(([, line]) => line);
  return { exit: Number(exit), output: lines.join('\n') };
}

/** The first readable line, which is not JSON. */
function formatFault(section: ProbeSection | undefined): string {
  if (section === undefined) return 'no output';
  const { exit, output } = section;
  const line = splitLines(output).find((line) => !line.startsWith('{'));
  return line?.replace(/^Error: /, '') ?? `exit ${exit}`;
}

function splitLines(text: string): string[] {
  return text.split('\n').flatMap((line) => line.trim() || []);
}
