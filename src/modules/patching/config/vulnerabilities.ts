/** Schema of `vulnerabilities`: where the list of exploited CVEs, their EPSS scores and their assessments are read. */
import { z } from 'zod';
import * as form from '../../../core/config/forms.ts';
import { path, text } from '../../../core/config/schema-parts.ts';
import { locate, type ResolveContext } from '../../../core/config/secret.ts';

export function vulnerabilitiesSchema(site: ResolveContext) {
  const isUrl = (given: string) => given.includes('://');
  const place = text((given) => (isUrl(given) ? form.webFault(given) : undefined))
    .min(1)
    .transform((given) => (isUrl(given) ? given : locate(given, site)));
  return z.strictObject({
    kev: place
      .optional()
      .describe('URL or path of CISA’s catalog of known exploited vulnerabilities (KEV), in JSON format'),
    epss: place
      .optional()
      .describe('URL or path of FIRST’s daily CSV file of EPSS scores. The file may be compressed with gzip'),
    assessments: place
      .optional()
      .describe('URL or path of the root directory of CISA’s Vulnrichment repository'),
    ca: path(site)
      .optional()
      .describe('A PEM file with additional CA certificates to trust for these downloads'),
  });
}
