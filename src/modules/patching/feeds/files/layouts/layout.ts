/**
 * The layout of a scanner's export, as data: where it has each fact. Built-in layouts and those of sites have this form.
 * A place is the name of a column, or a path in JSON or XML: `agent/name`, `@pluginID`, `tag[@name=host-ip]`.
 */
import { z } from 'zod';

const Place = z.string().min(1).max(200);
/** The first that has a value counts. `nessus-{Plugin ID}` puts a value into a text. */
const Source = z.union([Place, z.array(Place).min(1)]).optional();
/** True if any place matches any of its patterns. Case is ignored, `*` matches anything, and `''` no value. */
const Condition = z.record(Place, z.array(z.coerce.string().max(200))).optional();

export const LayoutSchema = z
  .strictObject({
    name: z
      .string()
      .min(1)
      .max(100)
      .default('custom layout')
      .describe('A name for this format of scanner export, as shown by `nightshift patch preview FILE`'),
    has: z
      .array(Place)
      .min(1)
      .describe(
        'Fields that a scanner export must contain to be read with this layout. A field is a column name, or a path in JSON or XML',
      ),
    machines: Place.optional().describe(
      'Path to the list of hosts in a scanner export in JSON or XML format',
    ),
    findings: Place.optional().describe(
      'Path from each host in the scanner export to its findings. If this is not set, each entry under `machines` is one finding',
    ),
    lookup: z
      .strictObject({
        in: Place.describe(
          'Path to the list in the scanner export that holds further details about the findings',
        ),
        key: Place.describe(
          'The field that links a finding to its entry in the list of details. It must have the same value in both',
        ),
      })
      .optional()
      .describe(
        'A separate list in the scanner export with more details about each finding, such as a glossary',
      ),
    total: Place.optional().describe(
      'Field with the total number of findings in a paginated export. A file with fewer findings is incomplete',
    ),
    unfinished: Condition.describe('Maps fields to patterns that indicate an unfinished scan'),
    filePerMachine: z
      .boolean()
      .optional()
      .describe(
        'Set to true if each exported file describes one host. The file name is then used as the host name if the `host` field has no value',
      ),

    host: Source.describe(
      'The field that contains the host name. If you list several fields, here or for another key, the first field with a value is used',
    ),
    addresses: Source.describe('The field that contains the IP addresses of the host'),
    os: Source.describe('The field that contains the operating system of the host'),
    lastReport: Source.describe(
      'The field that contains the time of the scan. If several fields are given, the latest time is used',
    ),
    dateOrder: z
      .enum(['dayFirst', 'monthFirst'])
      .optional()
      .describe('How the scanner writes ambiguous dates such as 03/12/2026'),
    loginFailed: Condition.describe(
      'Maps fields to patterns that indicate that the scanner could not log in to the host',
    ),
    examined: Condition.describe(
      'Maps fields to patterns that show that the packages of the host were examined. A host without such a row never counts as patched. Default: every row shows it',
    ),
    listsClean: z
      .union([z.boolean(), Condition.unwrap()])
      .optional()
      .describe(
        'Set to true if the scanner export also lists hosts without findings, or map fields to patterns of rows that only such an export has. The findings of a host that is missing from it stay open',
      ),
    endOfLife: Condition.describe(
      'Maps fields to patterns that indicate that the operating system no longer receives security updates',
    ),

    cve: Source.describe('The field that contains the CVE IDs. Each CVE becomes one finding'),
    id: Source.describe(
      'The field that identifies the advisory or check, or a template such as `acme-{Check}`. It is the ID of a finding without a CVE, and notices list the CVEs of one advisory together',
    ),
    title: Source.describe('The field that contains the title of the finding'),
    solution: Source.describe('The field that contains advice on fixing the finding. Notices quote it'),
    rating: Source.describe('The field that contains the severity rating'),
    ratings: z
      .record(z.string(), z.enum(['critical', 'high', 'medium', 'low']))
      .optional()
      .describe(
        'Maps the scanner’s own ratings, such as P1, to severities. Common words such as High or Important need no mapping',
      ),
    score: Source.describe('The field that contains the CVSS score'),
    package: Source.describe('The field that contains the name of the affected package'),
    installed: Source.describe('The field that contains the installed version of the package'),
    fixed: Source.describe('The field that contains the package version that fixes the finding'),
    advisedAt: Source.describe('The field that contains the publication date of the advisory'),
    url: Source.describe('The field that contains a link to details about the finding'),
    skip: Condition.describe(
      'Maps fields to patterns that identify rows that are not findings, such as informational rows or fixed problems. These rows still show that the host was scanned',
    ),
    noFix: Condition.describe('Maps fields to patterns that indicate that no fix is available'),
    systemPackage: Condition.describe(
      'Maps fields to patterns that indicate that an operating system package is affected. Owners get an update command only for these findings',
    ),
  })
  .superRefine(({ host, addresses, filePerMachine, cve, id }, ctx) => {
    if ((host ?? addresses) === undefined && !filePerMachine)
      ctx.addIssue({ code: 'custom', message: 'requires host, addresses or filePerMachine' });
    if ((cve ?? id) === undefined) ctx.addIssue({ code: 'custom', message: 'requires cve or id' });
  });

export type Layout = z.output<typeof LayoutSchema>;
