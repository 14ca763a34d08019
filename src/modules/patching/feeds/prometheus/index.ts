/** The feed type `prometheus`: pending updates and reboots, as reported by node exporters. */
import { z } from 'zod';
import { revealCredentials } from '../../../../core/config/credentials.ts';
import { apiFaults, apiKeys, signInOf, Word } from '../../../../core/config/schema-parts.ts';
import type { ResolveContext } from '../../../../core/config/secret.ts';
import { defineFeedType } from '../feed-type.ts';

export default defineFeedType({
  schema: (site) =>
    prometheusSchema(site).describe(
      'A feed that is read from the metrics apt_upgrades_pending, yum_upgrades_pending and node_reboot_required in Prometheus',
    ),
  async open(name, { token, login, ca, ...plain }) {
    const { openPrometheusFeed } = await import('./feed.ts');
    return openPrometheusFeed(name, { ...plain, ...(await revealCredentials({ token, login, ca })) });
  },
});

const LABEL = /^[A-Za-z_]\w*$/;
const Label = z.string().regex(LABEL);

function prometheusSchema(site: ResolveContext) {
  return z
    .strictObject({
      ...apiKeys(site),
      targets: z
        .record(Label, Word)
        .default({})
        .describe(
          'Selects the Prometheus targets to read. Maps each label name to a regular expression that must match the whole value. Default: all targets',
        ),
      labels: z
        .strictObject({
          serverId: Label.default('instance_id').describe('The label with the server ID'),
          host: Label.default('instance_name').describe('The label with the server name'),
          address: Label.default('instance').describe(
            'The label with the IP address of the server, with or without a port',
          ),
          projectId: Label.optional().describe('The label with the project ID (not the project name)'),
        })
        .prefault({})
        .describe('Names of the Prometheus labels that identify a server'),
      securityOrigins: z
        .strictObject({
          apt: z
            .array(Word)
            .default(['*-security*'])
            .describe('Patterns for the `origin` label of `apt_upgrades_pending`'),
          yum: z
            .array(Word)
            .default(['*'])
            .describe('Patterns for the `origin` label of `yum_upgrades_pending`'),
        })
        .prefault({})
        .describe('Package origins whose pending updates count as security updates. `*` is a wildcard'),
    })
    .superRefine(apiFaults)
    .transform(({ token, user, password, ca, ...rest }) => ({
      ...rest,
      ...signInOf({ token, user, password, ca }),
    }))
    .describe('Reads pending updates and reboots from Prometheus');
}
