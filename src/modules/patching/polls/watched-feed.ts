/** A feed as a source whose signs of life are watched. Pakiti's list is empty both when all is well and when it is dead. */
import type { WatchedSource } from '../../../core/steps/signs-of-life.ts';

export function watchedFeed(name: string): WatchedSource {
  return {
    title: `the feed ${name}`,
    sign: 'entry',
    advice: 'Check that servers still report to it, and that it still learns of new vulnerabilities.',
  };
}
