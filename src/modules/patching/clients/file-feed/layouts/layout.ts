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
      .describe('Name of the layout, as shown by `nightshift patch preview FILE`'),
    has: z
      .array(Place)
      .min(1)
      .describe(
        'Fields that a file must contain for this layout to apply. A field is a column name, or a path in JSON or XML',
      ),
    machines: Place.optional().describe('Path to the list of hosts in a JSON or XML file'),
    findings: Place.optional().describe(
      'Path from each host to its findings. If this is not set, each entry under `machines` is one finding',
    ),
    lookup: z
      .strictObject({
        in: Place.describe('Path to the list'),
        key: Place.describe('Field that has the same value in a finding and in its entry in the list'),
      })
      .optional()
      .describe('A separate list with more details about each finding, such as a glossary'),
    total: Place.optional().describe(
      'Field with the total number of findings in a paginated export. A file with fewer findings is incomplete',
    ),
    unfinished: Condition.describe('Patterns, by field, that show that the scan did not finish'),
    filePerMachine: z
      .boolean()
      .optional()
      .describe(
        'Each file describes one host. The file name is used as the host name if `host` has no value',
      ),

    host: Source.describe(
      'Field with the host name. Wherever a list of fields is given, the first field with a value is used',
    ),
    addresses: Source.describe('Field with the IP addresses of the host'),
    os: Source.describe('Field with the operating system'),
    lastReport: Source.describe(
      'Field with the time of the scan. If several fields are given, the latest time is used',
    ),
    dateOrder: z
      .enum(['dayFirst', 'monthFirst'])
      .optional()
      .describe('How the scanner writes ambiguous dates such as 03/12/2026'),
    loginFailed: Condition.describe(
      'Patterns, by field, that show that the scanner could not log in to the host',
    ),

    cve: Source.describe('Field with the CVE IDs. Each CVE becomes one finding'),
    id: Source.describe(
      'Field with the ID of a finding that has no CVE, or a template such as `acme-{Check}`',
    ),
    title: Source.describe('Field with the title of the finding'),
    rating: Source.describe('Field with the severity rating'),
    ratings: z
      .record(z.string(), z.enum(['critical', 'high', 'medium', 'low']))
      .optional()
      .describe(
        'Maps the scanner’s own ratings, such as P1, to severities. Common words such as High or Important need no mapping',
      ),
    score: Source.describe('Field with the CVSS score'),
    package: Source.describe('Field with the name of the affected package'),
    installed: Source.describe('Field with the installed version'),
    fixed: Source.describe('Field with the version that fixes the finding'),
    advisedAt: Source.describe('Field with the publication date of the advisory'),
    url: Source.describe('Field with a link to details about the finding'),
    skip: Condition.describe(
      'Patterns, by field, for rows that are not findings, such as informational or fixed rows. These rows still show that the host was scanned',
    ),
    noFix: Condition.describe('Patterns, by field, that show that no fix is available'),
    systemPackage: Condition.describe(
      'Patterns, by field, that show that an operating system package is affected. Owners get an update command only for these findings',
    ),
  })
  .superRefine(({ host, addresses, filePerMachine, cve, id }, ctx) => {
    if ((host ?? addresses) === undefined && !filePerMachine)
      ctx.addIssue({ code: 'custom', message: 'requires host, addresses or filePerMachine' });
    if ((cve ?? id) === undefined) ctx.addIssue({ code: 'custom', message: 'requires cve or id' });
  });

export type Layout = z.output<typeof LayoutSchema>;
