/** Fetches pages of release notes and upgrade guides. */

import { messageOf } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { inOneLine, readBody } from '../../../../core/http-client/body.ts';
import { formatUrl, type Mirror, type MirrorSettings, openMirror } from '../bundles/mirror.ts';
import { SourceError } from './error.ts';

const MOST_CHARACTERS = 5_000_000;
const TIMES = { silentMs: 30_000, wholeMs: 120_000 };

/**
 * Pages follow the rules for bundles: https only, from allowed hosts, never from private addresses. Throws
 * `SourceError`, which names host and path.
 */
export function pageReader(settings: MirrorSettings): (url: string, signal: AbortSignal) => Promise<string> {
  return async (url, signal) => {
    const place = URL.parse(url);
    if (place === null)
      throw new SourceError('the link to the page is not a valid URL', { retryable: false });
    const mirror = openMirror({ ...TIMES, ...settings });
    try {
      return await read(mirror, place, signal);
    } catch (error) {
      signal.throwIfAborted();
      const isPermanent = error instanceof Error && 'retryable' in error && error.retryable === false;
      const why = inOneLine(messageOf(error), 300);
      throw new SourceError(joinClauses(`${formatUrl(place)} cannot be read`, why), {
        retryable: !isPermanent,
        cause: error,
      });
    } finally {
      mirror.close();
    }
  };
}

async function read(mirror: Mirror, place: URL, signal: AbortSignal): Promise<string> {
  const answer = await mirror.get(place, signal, { accept: 'text/html, text/plain;q=0.9, */*;q=0.5' });
  try {
    const { status } = answer;
    if (status !== 200) {
      // A page may be published after the mail that links to it.
      const retryable = status >= 500 || [404, 408, 425, 429].includes(status);
      throw new SourceError(`the server returned HTTP ${status}`, { retryable });
    }
    return await readBody(answer, MOST_CHARACTERS);
  } finally {
    answer.body.destroy();
  }
}
