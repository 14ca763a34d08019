/** Schema of the section `bmc`: how the management controllers of hypervisors are reached. */
import { z } from 'zod';
import { webFault } from '../../../../core/config/forms.ts';
import { exactlyOne, file, secret, signInFaults, text, Word } from '../../../../core/config/schema-parts.ts';
import type { ResolveContext } from '../../../../core/config/secret.ts';
import { fillInHypervisor, hasHypervisorPlaceholder, unknownPlaceholders } from '../../names/placeholders.ts';

const PROTOCOLS = ['redfish', 'ipmi', 'ironic'] as const;

const Fingerprint = z
  .string()
  .toUpperCase()
  .regex(/^[\dA-F]{2}(:[\dA-F]{2}){31}$/, {
    error: 'must be a SHA-256 fingerprint: 32 pairs of hexadecimal digits, separated by colons',
  });

export function bmcSchema(site: ResolveContext) {
  return z.array(entrySchema(site).superRefine(checkEntry));
}

function ironicSchema(site: ResolveContext) {
  return z
    .strictObject({
      node: template(() => undefined).describe(
        'Name or UUID of the Ironic node. You can use {{ hypervisor }} and {{ shortname }}',
      ),
      url: text(webFault)
        .optional()
        .describe('URL of a standalone Ironic without Keystone. Set either url or cloud'),
      cloud: Word.optional().describe('Name of the cloud in clouds.yaml that runs Ironic'),
      file: file(site)
        .optional()
        .describe('Path of the clouds.yaml file that describes the cloud that runs Ironic'),
    })
    .superRefine((settings, ctx) => exactlyOne(settings, ['cloud', 'url'], ctx));
}

function entrySchema(site: ResolveContext) {
  return z.strictObject({
    hypervisors: Word.default('*').describe(
      'Full or short hostname of the hypervisors that this entry applies to. Use * as a wildcard',
    ),
    redfish: template(webFault)
      .optional()
      .describe(
        'Redfish URL of the BMC. You can use {{ hypervisor }} and {{ shortname }}. Add /redfish/v1/Systems/ID if the BMC manages several machines',
      ),
    ipmi: template(addressFault)
      .optional()
      .describe(
        'IPMI address of the BMC, as host or host:port. You can use {{ hypervisor }} and {{ shortname }}. Requires ipmitool',
      ),
    ironic: ironicSchema(site)
      .optional()
      .describe('Reset the machine through Ironic instead of Redfish or IPMI'),
    user: Word.optional().describe('User name for the BMC or the standalone Ironic'),
    password: secret(site).optional().describe('Password for the BMC or the standalone Ironic'),
    ca: file(site)
      .optional()
      .describe('A file with additional CA certificates to trust for the BMC or Ironic'),
    fingerprints: z
      .array(Fingerprint)
      .min(1)
      .optional()
      .describe(
        'SHA-256 fingerprints of the TLS certificates to accept, for Redfish BMCs with self-signed certificates',
      ),
    cipherSuite: z
      .int()
      .min(1)
      .max(17)
      .optional()
      .describe('IPMI cipher suite, which is passed to ipmitool as -C'),
    checkUuid: z
      .boolean()
      .default(true)
      .describe(
        'Refuse to reset a hypervisor if its BMC reports a different machine UUID than the hypervisor does',
      ),
  });
}

type BmcEntry = z.output<ReturnType<typeof entrySchema>>;

/** Reports the settings that are missing, or that do not go together. */
function checkEntry(settings: BmcEntry, ctx: z.RefinementCtx): void {
  const fault = (key: string, message: string) => ctx.addIssue({ code: 'custom', path: [key], message });
  exactlyOne(settings, PROTOCOLS, ctx);
  signInFaults(settings, ctx);
  if ((settings.redfish ?? settings.ipmi) && !settings.user && !settings.password)
    fault('user', 'is missing');
  if (settings.fingerprints && !settings.redfish?.startsWith('https:'))
    fault('fingerprints', 'requires a redfish URL with https');
  if (settings.fingerprints && settings.ca) fault('fingerprints', 'cannot be used together with ca');
  if (settings.cipherSuite && !settings.ipmi) fault('cipherSuite', 'can only be used with ipmi');
  if (settings.ironic?.cloud && (settings.user ?? settings.ca))
    fault(
      'ironic',
      'cannot be used with user or ca when `cloud` is set, because both then come from clouds.yaml',
    );
  const target = settings.redfish ?? settings.ipmi ?? settings.ironic?.node;
  if (target !== undefined && !hasHypervisorPlaceholder(target) && /[*?]/.test(settings.hypervisors))
    fault(
      'hypervisors',
      `matches several hypervisors, which would all be reset through ${target}; name one hypervisor, or use {{ hypervisor }} or {{ shortname }} in the address`,
    );
}

function template(faultOf: (filled: string) => string | undefined) {
  return text((value) => {
    const [unknown] = unknownPlaceholders(value);
    if (unknown === undefined) return value === '' ? 'is empty' : faultOf(fillInHypervisor(value, 'hv01'));
    return `{{ ${unknown} }} is not a known placeholder; use {{ hypervisor }} or {{ shortname }}`;
  });
}

function addressFault(address: string): string | undefined {
  return URL.parse(`ipmi://${address}`)?.host === address ? undefined : 'must be a host or host:port';
}
