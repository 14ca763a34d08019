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
      .describe('A name for this format, as shown by `nightshift patch preview FILE`'),
    has: z
      .array(Place)
      .min(1)
      .describe(
        'Fields that an export must contain to be read with this layout. A field is a column name, or a path in JSON or XML',
      ),
    machines: Place.optional().describe('Path to the list of hosts in JSON or XML'),
    findings: Place.optional().describe(
      'Path from each host to its findings. By default, each entry under `machines` is one finding',
    ),
    lookup: z
      .strictObject({
        in: Place.describe('Path to the list of details'),
        key: Place.describe('The field that has the same value in a finding and in its details'),
      })
      .optional()
      .describe('A separate list with more details about each finding, such as a glossary'),
    total: Place.optional().describe(
      'Field with the total number of findings in a paginated export. A file with fewer findings is incomplete',
    ),
    unfinished: Condition.describe('Patterns, by field, which show an unfinished scan'),
    filePerMachine: z
      .boolean()
      .optional()
      .describe(
        'Whether each file describes one host. The file name is then used as the host name if the `host` field has no value',
      ),

    host: Source.describe(
      'The field with the host name. If you list several fields, here or for another key, the first field with a value is used',
    ),
    addresses: Source.describe('The field with the IP addresses of the host'),
    os: Source.describe('The field with the operating system of the host'),
    lastReport: Source.describe(
      'The field with the time of the scan. If several fields are given, the latest time is used',
    ),
    dateOrder: z
      .enum(['dayFirst', 'monthFirst'])
      .optional()
      .describe('How the scanner writes ambiguous dates such as 03/12/2026'),
    loginFailed: Condition.describe(
      'Patterns, by field, which show that the scanner could not log in to the host',
    ),
    examined: Condition.describe(
      'Patterns, by field, which show that the packages of the host were examined. A host without such a row never counts as patched. Default: every row shows it',
    ),
    listsClean: z
      .union([z.boolean(), Condition.unwrap()])
      .optional()
      .describe(
        'Whether the export also lists hosts without findings, or map fields to patterns of rows that only such an export has. The findings of a host that is missing from it stay open',
      ),
    endOfLife: Condition.describe(
      'Patterns, by field, which show that the operating system no longer receives security updates',
    ),

    cve: Source.describe('The field with the CVE IDs. Each CVE becomes one finding'),
    id: Source.describe(
      'The field that identifies the advisory or check, or a template such as `acme-{Check}`. It is the ID of a finding without a CVE, and notices list the CVEs of one advisory together',
    ),
    title: Source.describe('The field with the title of the finding'),
    solution: Source.describe('The field with advice on fixing the finding. Notices quote it'),
    rating: Source.describe('The field with the severity rating'),
    ratings: z
      .record(z.string(), z.enum(['critical', 'high', 'medium', 'low']))
      .optional()
      .describe(
        'Maps the scanner’s own ratings, such as P1, to severities. Common words such as High or Important need no mapping',
      ),
    score: Source.describe('The field with the CVSS score'),
    package: Source.describe('The field with the name of the affected package'),
    installed: Source.describe('The field with the installed version of the package'),
    fixed: Source.describe('The field with the package version that fixes the finding'),
    advisedAt: Source.describe('The field with the publication date of the advisory'),
    url: Source.describe('The field with a link to details about the finding'),
    skip: Condition.describe(
      'Patterns, by field, for rows that are not findings, such as informational rows or fixed problems. These rows still show that the host was scanned',
    ),
    noFix: Condition.describe('Patterns, by field, which show that no fix is available'),
    systemPackage: Condition.describe(
      'Patterns, by field, which show that an operating system package is affected. Owners get an update command only for these findings',
    ),
  })
  .superRefine(({ host, addresses, filePerMachine, cve, id }, ctx) => {
    if ((host ?? addresses) === undefined && !filePerMachine)
      ctx.addIssue({ code: 'custom', message: 'requires host, addresses or filePerMachine' });
    if ((cve ?? id) === undefined) ctx.addIssue({ code: 'custom', message: 'requires cve or id' });
  });

export type Layout = z.output<typeof LayoutSchema> & {
  /** Only in built-in layouts: the field with the running kernel. Findings in other installed kernels are skipped. */
  readonly kernel?: string;
};
