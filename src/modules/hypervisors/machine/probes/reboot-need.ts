/** Detects whether a hypervisor needs a reboot, from what the host itself reports, with the evidence. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import { type CommandResult, HIGHEST_ORDINARY_EXIT } from '../../../../core/hosts/host.ts';
import { type RebootNeed, SITE_UPDATE_SIGN } from '../../tables/reboot-need.ts';
import { NEXT_KERNEL_PROBE, type NextKernel, parseNextKernel } from '../next-boot/next-kernel.ts';
import { BOOT_LOADER_BYPASS_PROBE } from '../next-boot/reboot-command.ts';
import { type ExternalRebootReasons, listExternalSigns, type RebootSign } from './external-signs.ts';
import { BOOT_PROBE, parseBoot, parseBootTime, parseLines } from './host-boot.ts';
import { parseSigns, SIGNS_PROBE } from './reboot-signs.ts';
import { parseServices, SERVICE_PROBE } from './service-probe.ts';
import { NAMES_PROBE } from './verify-host-name.ts';

/**
 * Shell script that reads all signs of a need. Its first argument is the option `nextKernel`. The second, if not
 * empty, is a command that exits 0 when the site's update has nothing to do. Changes nothing.
 */
export const NEED_PROBE = `${BOOT_PROBE}
${NAMES_PROBE}
${NEXT_KERNEL_PROBE}
${BOOT_LOADER_BYPASS_PROBE}
${SIGNS_PROBE}
${SERVICE_PROBE}
if [ -n "$2" ]; then sh -c "$2" >/dev/null 2>&1; echo "update=$?"; fi`;

const UPDATE_PENDING: RebootSign = {
  code: SITE_UPDATE_SIGN,
  why: 'an update is pending (option updateProbe)',
};

/** The command line of the probe. */
export function needProbe(nextKernel: string, updateProbe = ''): readonly string[] {
  return ['sh', '-c', NEED_PROBE, 'need', nextKernel, updateProbe];
}

/** Parses the probe's output. Anything ambiguous is unclear, never a no. */
export function parseNeed(answer: CommandResult, externalReasons?: ExternalRebootReasons): RebootNeed {
  const boot = parseBoot(answer);
  if (boot === undefined) return { need: 'unclear', why: describeUnexpectedOutput(answer) };
  const next = parseNextKernel(answer);
  if ('unknown' in next) return { need: 'unclear', why: next.unknown };

  const { signs: signsOfPackages, whyIncomplete } = parseSigns(answer.stdout);
  const updateProbe = parseUpdateProbe(answer.stdout);
  const { externalSigns = [], firmware = false } = externalReasons
    ? listExternalSigns(parseBootTime(boot), externalReasons)
    : {};
  const allSigns = [
    ...signsOfNext(boot.running, next),
    ...signsOfPackages,
    ...updateProbe.signs,
    ...externalSigns,
  ];
  const services = parseServices(answer.stdout);
  const hostFacts = {
    ...boot,
    next: next.kernel,
    ignoresGrubby: next.ignoresGrubby,
    firmware: firmware || undefined,
    services: services.length > 0 ? services : undefined,
  };
  if (allSigns.length > 0) {
    const why = joinClauses(...allSigns.map((sign) => sign.why));
    return { need: 'yes', why, signs: allSigns.map(({ code }) => code), ...hostFacts };
  }
  const whyUnclear = updateProbe.failure ?? whyIncomplete;
  if (whyUnclear !== undefined) return { need: 'unclear', why: whyUnclear };
  return { need: 'no', why: `kernel ${boot.running} is running and ${bootsNext(next)}`, ...hostFacts };
}

function parseUpdateProbe(stdout: string): { readonly signs: RebootSign[]; readonly failure?: string } {
  const exit = Number(parseLines(stdout).get('update') ?? 0);
  if (exit > HIGHEST_ORDINARY_EXIT) return { signs: [], failure: `updateProbe failed (exit ${exit})` };
  return { signs: exit > 0 ? [UPDATE_PENDING] : [] };
}

/** The evidence that a reboot would start something other than what is running. */
export function signsOfNext(running: string, next: NextKernel): RebootSign[] {
  if ('unknown' in next) return [];
  if (next.kernel !== running)
    return [
      {
        code: `kernel:${next.kernel}`,
        why: `kernel ${running} is running, but ${next.kernel} ${bootsNext(next)}`,
      },
    ];
  return next.isOtherImage
    ? [{ code: 'image', why: 'another image of the operating system boots next' }]
    : [];
}

/** The reason to give when the probe did not run to its end. */
export function describeUnexpectedOutput({ exit, stderr }: CommandResult): string {
  const [complaint] = stderr.trim().split('\n');
  return `the host returned unexpected output (exit ${exit})${complaint ? `: ${complaint}` : ''}`;
}

function bootsNext({
  isAssumed,
  ignoresGrubby: isIgnored,
}: Exclude<NextKernel, { unknown: string }>): string {
  if (isIgnored) return 'boots next (assumed, because GRUB_DEFAULT is not "saved")';
  return isAssumed ? 'boots next (assumed, because it is the newest kernel in /boot)' : 'boots next';
}
