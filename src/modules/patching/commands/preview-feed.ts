/** `nightshift patch preview`: shows how a patch list is read. Stores nothing and needs no daemon. */
import type { Command } from 'commander';
import { messageOf } from '../../../common/errors.ts';
import { UserError } from '../../../common/user-error.ts';
import { unknownNameMessage } from '../../../common/validation-messages.ts';
import { type GlobalOptions, terminalFor } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { type Config, secretsIn } from '../../../core/config/read-config.ts';
import { checkConfig } from '../../../core/installation/check-config.ts';
import { renderRows } from '../../../core/reports/text-table.ts';
import { openCloud } from '../../openstack/clients/open-cloud.ts';
import { readSource } from '../feeds/files/feed.ts';
import { PolicySchema } from '../policy/policy.ts';
import { matchHosts } from '../polls/feed-match.ts';
import type { ReportedHost } from '../polls/patch-feed.ts';
import { type FeedPreview, formatPreview, previewForPrograms } from '../reports/feed-preview.ts';

export function definePreviewFeed(command: Command): void {
  command
    .description(
      'Reads a scanner export, or a folder of exports, in the same way as a feed of type `drop`. Shows the detected layout, which hosts match a server, the severity of the findings, and what was ignored. This command stores nothing and sends no mail.',
    )
    .option('--feed <name>', 'use the settings of this patch feed, such as its layout and time zone')
    .action(async (file: string, { feed }: { readonly feed?: string }, self: Command) => {
      const common = self.optsWithGlobals<GlobalOptions>();
      const preview = await readPreview(file, feed, await checkConfig(common.config));
      const terminal = terminalFor(common);
      for (const part of formatPreview(preview))
        terminal.print(...(typeof part === 'string' ? [part] : renderRows(part, terminal.width)));
      terminal.json(previewForPrograms(preview));
      process.exitCode = EXIT.done;
    });
}

async function readPreview(file: string, feed: string | undefined, config: Config): Promise<FeedPreview> {
  const { timezone = config.timezone, dateOrder, layout, scanLogsIn, tags } = settingsOf(feed, config) ?? {};
  const settings = { place: { file }, timezone, dateOrder, layout, scanLogsIn, tags };
  const lines = await readSource(settings, new AbortController().signal).catch((error: unknown) => {
    throw new UserError(messageOf(error));
  });
  return { ...lines, matching: await matchWithCloud(lines.hosts, config) };
}

function settingsOf(feed: string | undefined, { feeds }: Config) {
  if (feed === undefined) return undefined;
  const names = Object.keys(feeds).filter((name) => feeds[name]?.drop !== undefined);
  if (names.includes(feed)) return feeds[feed]?.drop;
  throw new UserError(unknownNameMessage('feed of the type drop named', feed, names));
}

/** The rest of the preview is useful without a cloud, too. */
async function matchWithCloud(
  hosts: readonly ReportedHost[],
  config: Config,
): Promise<FeedPreview['matching']> {
  const policy = PolicySchema.parse(config.jobs['patch-compliance']?.options.policy ?? {});
  try {
    const servers = await (await openCloud(config, secretsIn(config))).allServers();
    const matched = matchHosts({ feed: 'the file', hosts }, servers, policy.hosts);
    return { matched, names: new Map(servers.map(({ id, name }) => [id, name])) };
  } catch (error) {
    return { why: messageOf(error) };
  }
}
