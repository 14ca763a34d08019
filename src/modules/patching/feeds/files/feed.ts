/** Reads a patch feed from a file or URL that another program writes. */
import { isRetryable, messageOf } from '../../../../common/errors.ts';
import { formatDuration, formatInstant } from '../../../../common/format.ts';
import { inOneLine, readExcerpt } from '../../../../core/http-client/body.ts';
import { type HttpSettings, openHttpClient } from '../../../../core/http-client/client.ts';
import { downloadPublic } from '../../../../core/http-client/download.ts';
import { statusError } from '../../../../core/http-client/error.ts';
import { isExamined, type PatchFeed, type Poll } from '../../polls/patch-feed.ts';
import { latestTime } from '../../reports/report-times.ts';
import { futureFault, USUAL_TAGS } from '../parse-feed-values.ts';
import type { DateOrder } from './dates.ts';
import { DropError } from './error.ts';
import { readFiles } from './files.ts';
import type { FeedLines, LineReader } from './gather.ts';
import { LAYOUTS } from './layouts/index.ts';
import type { Layout } from './layouts/layout.ts';
import { readLines } from './lines.ts';
import { readMachineFiles } from './machine-files.ts';

export type FileFeedSource =
  /** A file, or a folder of such files. */
  | { readonly file: string }
  /** Errors name only its host, because the URL may hold a token. */
  | { readonly url: string }
  | { readonly machineFiles: string };

export interface FileFeedSettings extends HttpSettings {
  readonly place: FileFeedSource;
  /** Time zone of times without an offset: `Europe/London`. */
  readonly timezone: string;
  /** How to read 03/12/2026. Default: as other dates in the list prove. */
  readonly dateOrder?: DateOrder;
  /** Order of tags, worst first. Unlisted tags come last. */
  readonly tags?: readonly string[];
  /** The site's own description of the file. It is tried before the built-in layouts. */
  readonly layout?: Layout;
  /** See `LineReader`. */
  readonly scanLogsIn?: boolean;
  /** False if the list holds only new findings, so that a missing finding is not resolved. */
  readonly complete: boolean;
  /** The list includes every server, even without findings. Always true for machine files. Default: as its layout says. */
  readonly listsClean?: boolean;
  /** Maximum age of the list. An older one is an error: the program that writes it has stopped. */
  readonly staleMs: number;
  /** Default: the system clock. */
  readonly now?: (() => Date) | undefined;
}

type SourceSettings = Omit<FileFeedSettings, 'complete' | 'staleMs'> & Pick<LineReader, 'keepsUnread'>;

const MAX_ERROR_LENGTH = 1000;
/** Without this error, all machines would count as silent. */
const NO_MACHINES = 'the file lists no hosts, although this feed should also list hosts without findings';

/** Content of a source, and when it was written. */
interface FeedContent extends FeedLines {
  readonly writtenAt?: number;
}

/**
 * A poll has the time at which its file was written, so reading the same file twice gives the same poll. Unreadable lines
 * are left out, and the poll is then incomplete. Reads nothing before the first poll.
 * @throws DropError when a poll fails
 */
export function openFileFeed(name: string, settings: FileFeedSettings): PatchFeed {
  const { place, complete, listsClean, staleMs } = settings;
  const { now: clock = () => new Date() } = settings;
  const mustListAllHosts = 'machineFiles' in place || listsClean === true;
  return {
    name,
    async poll(signal, request) {
      const now = clock().getTime();
      const content = await readSource(settings, signal, request?.listedClean);
      const { hosts, faults, notes, writtenAt = now, listsClean: layoutListsClean = false } = content;
      if (hosts.length === 0 && mustListAllHosts)
        throw new DropError(`${formatPlace(place)}: ${NO_MACHINES}`, { retryable: true });
      if (now - writtenAt > staleMs)
        throw new DropError(formatStale(settings, writtenAt), { retryable: false });
      const takenAt = new Date(Math.min(writtenAt, now)).toISOString();
      const newestReport = latestTime(hosts.map(({ lastReport }) => lastReport));
      return {
        feed: name,
        takenAt,
        complete: complete && faults.length === 0,
        warnings: [
          ...faults,
          ...notes,
          ...adviseOnLogins(hosts),
          ...futureFault(newestReport, new Date(now).toISOString()),
        ],
        listsClean: mustListAllHosts || (listsClean ?? layoutListsClean),
        partOfCloud: listsClean === undefined && layoutListsClean ? true : undefined,
        countsOnly: content.countsOnly,
        endVerified: content.endVerified,
        allCurrent: content.allCurrent,
        hosts,
      } satisfies Poll;
    },
  };
}

/** @throws DropError, whose message names the source */
export async function readSource(
  settings: SourceSettings,
  signal: AbortSignal,
  listedClean?: boolean,
): Promise<FeedContent> {
  const {
    place,
    timezone: zone,
    tags: order = USUAL_TAGS,
    dateOrder,
    layout,
    scanLogsIn,
    keepsUnread,
  } = settings;
  const layouts = layout === undefined ? LAYOUTS : [layout, ...LAYOUTS];
  const reader: LineReader = { zone, dateOrder, order, layouts, scanLogsIn, listedClean, keepsUnread };
  try {
    if ('machineFiles' in place) return await readMachineFiles(place.machineFiles, signal);
    return 'file' in place
      ? await readFiles(place.file, reader, signal)
      : await readUrl(new URL(place.url), settings, { reader, signal });
  } catch (error) {
    signal.throwIfAborted();
    const where = formatPlace(place);
    const retryable = isRetryable(error) || isFileError(error);
    throw new DropError(`${where}: ${inOneLine(messageOf(error), MAX_ERROR_LENGTH)}`, {
      retryable,
      cause: error,
    });
  }
}

async function readUrl(
  url: URL,
  settings: HttpSettings,
  { reader, signal }: { reader: LineReader; signal: AbortSignal },
): Promise<FeedContent> {
  const client = openHttpClient(settings);
  try {
    const isPublic = (settings.token ?? settings.login) === undefined;
    const response = await (isPublic ? downloadPublic(client, url, signal) : client.get(url, signal));
    try {
      const { status, headers, body } = response;
      if (status !== 200) throw statusError('the server', status, await readExcerpt(response));
      const content = await readLines(body, reader);
      const writtenAt = Date.parse(headers['last-modified'] ?? '');
      return { ...content, writtenAt: Number.isNaN(writtenAt) ? undefined : writtenAt };
    } finally {
      response.body.destroy();
    }
  } finally {
    client.close();
  }
}

/** The advice would turn failed logins into fixes, so it is given only if no login has worked. */
function adviseOnLogins(hosts: Poll['hosts']): string[] {
  const hasFailed = hosts.some(({ scanFailed }) => scanFailed);
  if (!hasFailed || hosts.some(isExamined)) return [];
  return [
    'the scanner did not log in to any host; if your scans do not use credentials, set `scanLogsIn: false`',
  ];
}

/** The text does not change from day to day, so that operators are alerted only once. */
function formatStale({ place, timezone, staleMs }: FileFeedSettings, writtenAt: number): string {
  const since = formatInstant(new Date(writtenAt), timezone);
  return `${formatPlace(place)}: the file has not been updated since ${since}, and \`staleAfter\` is ${formatDuration(staleMs)}. Check that the program that writes the file is still running`;
}

function formatPlace(place: FileFeedSource): string {
  if ('url' in place) return `the list at ${new URL(place.url).host}`;
  return 'file' in place ? place.file : place.machineFiles;
}

/** Retryable, because a missing file may be written soon. */
function isFileError(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error && 'path' in error;
}
