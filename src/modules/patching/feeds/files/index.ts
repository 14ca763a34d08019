/** The feed type `drop`: a scanner export or patch list in a file, in a folder or at a URL. */
import { z } from 'zod';
import { revealCredentials } from '../../../../core/config/credentials.ts';
import * as form from '../../../../core/config/forms.ts';
import {
  exactlyOne,
  path,
  signInFaults,
  signInKeys,
  signInOf,
  text,
  webUrl,
} from '../../../../core/config/schema-parts.ts';
import type { ResolveContext } from '../../../../core/config/secret.ts';
import { defineFeedType, Span, Tags } from '../feed-type.ts';
import type { FileFeedSource } from './feed.ts';
import { LayoutSchema } from './layouts/layout.ts';

export default defineFeedType({
  schema: (site) =>
    dropSchema(site).describe(
      'A feed that is read from a file, a folder or a URL, such as the export of a scanner',
    ),
  async open(name, settings, { zone, now }) {
    const { openFileFeed } = await import('./feed.ts');
    const { token, login, ca, tags, listsClean, timezone = zone, dateOrder, complete, staleMs } = settings;
    return openFileFeed(name, {
      place: chooseSource(settings),
      timezone,
      dateOrder,
      layout: settings.layout,
      scanLogsIn: settings.scanLogsIn,
      complete,
      staleMs,
      now,
      tags,
      listsClean,
      ...(await revealCredentials({ token, login, ca })),
    });
  },
});

function chooseSource({ file, url, machineFiles }: z.output<ReturnType<typeof dropSchema>>): FileFeedSource {
  if (file !== undefined) return { file };
  return url === undefined ? { machineFiles: machineFiles! } : { url: url.reveal() };
}

function dropSchema(site: ResolveContext) {
  return z
    .strictObject({
      file: path(site)
        .optional()
        .describe(
          'Path of a scanner export, or of a folder of exports. Set exactly one of `file`, `url` and `machineFiles`',
        ),
      url: webUrl(site)
        .optional()
        .describe(
          'URL from which the scanner export is downloaded. Use `env:` or `file:` if the URL contains a token',
        ),
      machineFiles: path(site)
        .optional()
        .describe(
          'Path of a folder with one text file per server, as written by the Rundeck jobs for Pakiti',
        ),
      ...signInKeys(site),
      timezone: text(form.zoneFault)
        .optional()
        .describe(
          'Time zone for times in the export that have no UTC offset. Default: the top-level `timezone`',
        ),
      tags: Tags.describe(
        'Severity tags, from most to least severe. Default: EGI-Critical, Critical, EGI-High, High, Moderate, Medium, Low',
      ),
      dateOrder: z
        .enum(['dayFirst', 'monthFirst'])
        .optional()
        .describe(
          'How to read ambiguous dates such as 03/12/2026. Default: the order is detected from the other dates in the file',
        ),
      layout: LayoutSchema.optional().describe(
        'The columns or fields of an export whose format Nightshift does not recognise',
      ),
      scanLogsIn: z
        .boolean()
        .optional()
        .describe(
          'Set to false if the scanner is not meant to log in to servers. By default, a scan without a login counts as failed',
        ),
      complete: z
        .boolean()
        .default(true)
        .describe(
          'Set to false if the export lists only new findings. A finding is then never closed for being absent',
        ),
      listsClean: z
        .boolean()
        .optional()
        .describe(
          'Whether the export lists every server in the cloud, even without findings. A server that is missing from it then counts as not reporting. Set to false if it lists only servers with findings. Default: the export itself shows whether servers without findings are listed, and servers that it has never listed are only reported to operators',
        ),
      staleAfter: Span.prefault('7d').describe(
        'Maximum age of the scanner export, such as 12h, 7d or 2w. If the export is older, the run fails',
      ),
    })
    .superRefine((given, ctx) => {
      exactlyOne(given, ['file', 'url', 'machineFiles'], ctx);
      signInFaults(given, ctx);
      for (const key of ['token', 'user', 'ca'] as const)
        if (given[key] !== undefined && !given.url)
          ctx.addIssue({ code: 'custom', path: [key], message: 'requires url' });
      if (given.machineFiles && given.listsClean === false)
        ctx.addIssue({
          code: 'custom',
          path: ['listsClean'],
          message: 'cannot be false with machineFiles, which always lists hosts without findings too',
        });
    })
    .transform(({ token, user, password, ca, staleAfter: staleMs, ...rest }) => ({
      ...rest,
      ...signInOf({ token, user, password, ca }),
      staleMs,
    }))
    .describe('Reads a scanner export or a patch list from a file, a folder or a URL');
}
