/** The requests for a reboot that package managers and deployment tools leave on a host. */

import type { RebootSign } from './external-signs.ts';
import { linesAfter, parseLines } from './host-boot.ts';

export interface RebootSigns {
  readonly signs: readonly RebootSign[];
  /** Why a sign may have been missed. */
  readonly whyIncomplete?: string;
  /** dnf has said whether core packages were updated since the boot. */
  readonly hasAskedDnf: boolean;
}

/** The roles of edpm-ansible leave a file here for each change that needs a reboot. */
const EDPM_REQUESTS = '/var/lib/openstack/reboot_required';

/**
 * Shell script that prints what `parseSigns` needs. Changes nothing, and needs no root. dnf 5 also reads the
 * repositories, which fails if their metadata is signed, because only root has the keys.
 */
export const SIGNS_PROBE = `
if [ -e /run/reboot-required ]; then
  echo "required=$(sort -u /run/reboot-required.pkgs 2>/dev/null | tr '\\n' ' ')"
fi
if [ -d ${EDPM_REQUESTS} ]; then
  [ -r ${EDPM_REQUESTS} ] || echo "edpm_hidden=yes"
  stat -c 'edpm:%Y %n' ${EDPM_REQUESTS}/* 2>/dev/null
fi
restarting=
if command -v dnf >/dev/null 2>&1; then restarting='dnf needs-restarting'; fi
if command -v needs-restarting >/dev/null 2>&1; then restarting=needs-restarting; fi
if [ -n "$restarting" ]; then
  answer=$(LC_ALL=C $restarting -r 2>&1); echo "restarting=$?"
  if printf '%s\\n' "$answer" | grep -q 'Failed to download metadata'; then
    answer=$(LC_ALL=C $restarting -r '--disablerepo=*' 2>&1); echo "restarting=$?"
  fi
  printf '%s\\n' "$answer" | sed 's/^/restarting:/'
fi`;

/** Parses the output of this probe and of `BOOT_PROBE`, which may contain other lines. */
export function parseSigns(stdout: string): RebootSigns {
  const fields = parseLines(stdout);
  const required = fields.get('required');
  const dnf = fromNeedsRestarting(fields.get('restarting'), linesAfter('restarting:', stdout));
  const signs: RebootSign[] = [];
  if (required !== undefined) {
    const why = required === '' ? '/run/reboot-required' : `/run/reboot-required: ${required}`;
    signs.push({ code: `reboot-required:${required}`, why });
  }
  signs.push(...dnf.signs, ...fromEdpm(linesAfter('edpm:', stdout), Number(fields.get('booted') ?? 0)));
  const whyIncomplete = fields.has('edpm_hidden') ? `${EDPM_REQUESTS} cannot be listed` : dnf.whyIncomplete;
  return { signs, whyIncomplete, hasAskedDnf: dnf.hasAskedDnf };
}

/** `needs-restarting` exits 1 both for a needed reboot and for an error, so only its words tell them apart. */
function fromNeedsRestarting(exit: string | undefined, lines: readonly string[]): RebootSigns {
  const text = lines.join('\n');
  // dnf without its plugins is no different from a host without dnf.
  const isPluginMissing = /No such command: needs-restarting|Unknown argument "needs-restarting"/.test(text);
  if (exit === undefined || isPluginMissing) return { signs: [], hasAskedDnf: false };
  if (exit === '0') return { signs: [], hasAskedDnf: true };
  if (text.includes('Reboot is required')) {
    const packages = text.match(/(?<=^ +\* )\S+/gm)?.join(', ');
    const why = `needs-restarting reports that a reboot is required${packages ? `: ${packages}` : ''}`;
    return { signs: [{ code: 'needs-restarting', why }], hasAskedDnf: true };
  }
  const complaint = lines.findLast((line) => line.trim() !== '')?.trim() ?? 'no output';
  return {
    signs: [],
    whyIncomplete: `needs-restarting failed (exit ${exit}): ${complaint}`,
    hasAskedDnf: false,
  };
}

/** Only EDPM's own reboot deletes these files, so those from before the boot have already been answered. */
function fromEdpm(files: readonly string[], bootedAtSeconds: number): RebootSign[] {
  return files
    .filter((file) => Number.parseInt(file, 10) >= bootedAtSeconds)
    .map((file) => file.split('/').at(-1))
    .map((name) => ({ code: `edpm:${name}`, why: `requested by ${name}` }));
}
