/** The feed type `pakiti`: the hosts that report to a Pakiti server. */

import { z } from 'zod';
import { revealCredentials } from '../../../../core/config/credentials.ts';
import * as form from '../../../../core/config/forms.ts';
import { readKeyFile } from '../../../../core/config/read-key-file.ts';
import {
  apiFaults,
  apiKeys,
  path,
  secret,
  signInOf,
  text,
  Word,
} from '../../../../core/config/schema-parts.ts';
import type { ResolveContext } from '../../../../core/config/secret.ts';
import { defineFeedType, Span, Tags } from '../feed-type.ts';

export default defineFeedType({
  schema: (site) =>
    pakitiSchema(site).describe(
      'A patch feed that is read from a Pakiti 3 server. It lists only machines that have a CVE that is tagged in Pakiti',
    ),
  async open(name, settings, { zone, now }) {
    const { openPakiti } = await import('./feed.ts');
    const { certificate, tags, hostGroup, timezone = zone, token, login, ca, ...plain } = settings;
    return openPakiti(name, {
      ...plain,
      timezone,
      now,
      ...(tags && { tags }),
      ...(hostGroup !== undefined && { hostGroup }),
      ...(await revealCredentials({ token, login, ca })),
      ...(certificate && {
        certificate: { cert: await readKeyFile(certificate.cert), key: certificate.key.reveal() },
      }),
    });
  },
});

function pakitiSchema(site: ResolveContext) {
  const { token: _, ...keys } = apiKeys(site);
  return z
    .strictObject({
      ...keys,
      cert: path(site)
        .optional()
        .describe('Path of a PEM client certificate, if the Pakiti server requires one'),
      key: secret(site).optional().describe('Private key of the client certificate for the Pakiti server'),
      timezone: text(form.zoneFault)
        .optional()
        .describe('Time zone of the Pakiti server. Default: the top-level `timezone`'),
      tags: Tags.describe(
        'Pakiti tags, from most to least severe. Default: EGI-Critical, Critical, EGI-High, High, Moderate, Medium, Low',
      ),
      hostGroup: Word.optional().describe(
        'Read only the hosts in this Pakiti host group. Default: all hosts',
      ),
      staleAfter: Span.optional().describe(
        'If no host has reported to Pakiti for this long (such as 12h or 2d), no findings are closed. Default: no limit',
      ),
      packages: z
        .boolean()
        .default(true)
        .describe(
          'Look up the affected package and the fixed version of each finding in Pakiti. This takes one request per CVE and operating system',
        ),
    })
    .superRefine((given, ctx) => {
      apiFaults(given, ctx);
      const { url, cert, key } = given;
      if (!cert !== !key)
        ctx.addIssue({ code: 'custom', path: ['cert'], message: 'must be set together with key' });
      if (cert && !url.startsWith('https:'))
        ctx.addIssue({ code: 'custom', path: ['cert'], message: 'requires an https:// URL' });
    })
    .transform(({ user, password, ca, cert, key, staleAfter: staleMs, ...rest }) => ({
      ...rest,
      ...signInOf({ user, password, ca }),
      ...(cert && key && { certificate: { cert, key } }),
      ...(staleMs !== undefined && { staleMs }),
    }))
    .describe('Reads tagged CVEs from a Pakiti 3 server');
}
