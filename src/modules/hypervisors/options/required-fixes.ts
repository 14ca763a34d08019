/** The section `fixes` of the configuration: the vulnerabilities that every hypervisor must be protected against. */

import { z } from 'zod';
import type { EpochMs } from '../../../common/time/instant.ts';
import { parseFixedDeadline } from '../../../common/time/parse-deadline.ts';
import { becauseAmbiguous } from '../../../common/time/spellings.ts';

/** The name that stands for the running kernel, whatever its package is called. */
export const KERNEL = 'kernel';

/** By `ID` in /etc/os-release. */
const DEB_SYSTEMS = ['debian', 'ubuntu'];
const SYSTEMS = [...DEB_SYSTEMS, 'almalinux', 'rocky', 'rhel', 'centos', 'ol', 'fedora'];

const PACKAGE_NAME = /^[a-z0-9][\w.+-]*$/i;
/** An installed kernel package says nothing about the kernel that is running. */
const KERNEL_PACKAGE = /^(?:linux(?:$|-(?!firmware))|kernel-)/;
const VERSION = /^(?:\d+:)?\d[\w.+~^-]*$/;
const KERNEL_VERSION = /^\d+\.\d+\.\d+[^-]*-\d[^-]*$/;
/** Matches Debian's `uname -r`, such as `6.1.0-51`, which would compare as lower than every package of its series. */
const DEBIAN_RELEASE = /^\d+\.\d+\.0-/;
/** What stands before and after the version in `kernel-core-0:5.14.0-687.24.1.el9_8.x86_64.rpm`. */
const RPM_NAME = /^[a-z].*-(?=\d[^-]*-[^-]*\.(?:el|fc|module)[^-]*$)/i;
const RPM_ENDING = /\.(?:x86_64(?:_v2)?|aarch64|ppc64le|s390x|noarch|src)(?:\.rpm)?$/;
/** Ubuntu's metapackage `5.15.0.112.112` brings the kernel 5.15.0-112, whose last number differs. */
const UBUNTU_METAPACKAGE = /^(\d+\.\d+\.0)\.(\d+)\.\d[^-]*$/;
/** A signed kernel has the `+1` of `6.1.177-1+1` as a package, but not when it runs. That of `~bpo12+1` is kept. */
const SIGNING_SUFFIX = /(?<=-[^+]*)(?<!bpo\d+)\+\d+$/;

const Version = z.string({ error: 'must be a version in quotes, such as "6.1.177-1"' });
const Command = z.string().trim().min(1);

const FixSchema = z
  .strictObject({
    by: z
      .string()
      .refine((text) => parseFixedDeadline(text, 'UTC') !== undefined, {
        error: ({ input }) =>
          `must be a date such as 2026-12-01 (that day included), or a time such as 2026-12-01T17:00${becauseAmbiguous(input)}`,
      })
      .describe(
        'The deadline, as a date such as 2026-12-01 (that day included) or a time such as 2026-12-01T17:00',
      ),
    fixedIn: z
      .record(z.string(), z.record(z.string(), z.union([Version, z.array(Version).min(1)])))
      .default({})
      .describe(
        'The first fixed version of each package, by distribution. Example: { debian 12: { kernel: 6.1.177-1 } }. List one version for each series in use',
      ),
    mitigation: z
      .strictObject({
        check: Command.describe(
          'Shell command that runs on the host and exits with 0 if the mitigation or a live patch is active',
        ),
        apply: Command.optional().describe(
          'Shell command that applies the mitigation. It runs on the drained host, before its reboot',
        ),
      })
      .optional()
      .describe('A way to protect a hypervisor without the fixed version'),
  })
  .superRefine(({ fixedIn, mitigation }, context) => {
    const reject = (path: string[], message: string | undefined): void => {
      if (message !== undefined) context.addIssue({ code: 'custom', path, message });
    };
    if (Object.keys(fixedIn).length === 0 && mitigation === undefined)
      reject([], 'cannot be met by any hypervisor; add a fixed version under `fixedIn`, or a `mitigation`');
    for (const [system, packages] of Object.entries(fixedIn)) {
      reject(['fixedIn', system], whyBadSystem(system, Object.keys(packages)));
      for (const [name, versions] of Object.entries(packages))
        reject(['fixedIn', system, name], whyBadPackage(system, name, plainVersions(name, versions)));
    }
  });

export const RequiredFixesSchema = z.record(z.string(), FixSchema).superRefine((fixes, context) => {
  for (const id of Object.keys(fixes).filter((name) => !/^[a-z][\w.:-]*$/i.test(name)))
    context.addIssue({ code: 'custom', path: [id], message: 'must be a name such as CVE-2026-1234' });
});

export type RequiredFix = z.output<typeof FixSchema>;
/** By the name of the vulnerability. */
export type RequiredFixes = Readonly<Record<string, RequiredFix>>;

export function fixDeadline({ by }: RequiredFix, zone: string): EpochMs {
  return parseFixedDeadline(by, zone)?.getTime() ?? 0;
}

/** The versions as a host reports them, from the forms in which advisories print them. */
export function plainVersions(name: string, printed: string | readonly string[]): string[] {
  return [printed].flat().map((text) => {
    const version = text.trim().replace(RPM_NAME, '').replace(RPM_ENDING, '').replace(/^0:/, '');
    if (name !== KERNEL) return version;
    return version.replace(UBUNTU_METAPACKAGE, '$1-$2').replace(SIGNING_SUFFIX, '');
  });
}

function whyBadSystem(system: string, packages: readonly string[]): string | undefined {
  const [, id = ''] = /^(\S+) \d+(?:\.\d+)?$/.exec(system) ?? [];
  if (!SYSTEMS.includes(id))
    return `is not a known distribution; write ID and VERSION_ID from /etc/os-release, such as "debian 12". The known IDs are ${SYSTEMS.join(', ')}`;
  return packages.length === 0 ? 'must name a package and its fixed version' : undefined;
}

function whyBadPackage(system: string, name: string, versions: readonly string[]): string | undefined {
  if (!PACKAGE_NAME.test(name)) return 'is not the name of a package';
  if (KERNEL_PACKAGE.test(name)) return `must be called "${KERNEL}", so that the running kernel is checked`;
  const malformed = versions.find((version) => !VERSION.test(version));
  if (malformed !== undefined) return `"${malformed}" is not the version of a package`;
  const isFromUname = (version: string): boolean =>
    !KERNEL_VERSION.test(version) || (system.startsWith('debian ') && DEBIAN_RELEASE.test(version));
  const release = name === KERNEL ? versions.find(isFromUname) : undefined;
  if (release === undefined) return undefined;
  const example = DEB_SYSTEMS.some((id) => system.startsWith(id)) ? '6.1.177-1' : '5.14.0-687.24.1.el9_8';
  return `"${release}" is not the full version of a kernel package, such as ${example}; copy it from the advisory, not from \`uname -r\``;
}
