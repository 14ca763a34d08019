/** The process that plays one story, because a site takes over the clock of its process. */
import '../../../src/use-modules.ts';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { stamp } from './checker/check.ts';
import { play } from './play.ts';
import type { Order } from './play-apart.ts';

const [{ story, untilBroken, untilTime, traceTo }] = (await once(process, 'message')) as [Order];
// The site's Redis would outlive this process.
const interruption = new AbortController();
for (const event of ['SIGINT', 'SIGTERM', 'disconnect']) process.once(event, () => interruption.abort());
const lines: string[] = [];
const trace = (text: string, at = Date.now()): void =>
  void lines.push(`${stamp(at)}  ${text.replaceAll('\n', '\n    ')}\n`);
const outcome = await play(story, { untilBroken, untilTime, trace, signal: interruption.signal }).finally(
  () => traceTo !== undefined && writeFileSync(traceTo, `${JSON.stringify(story)}\n${lines.join('')}`),
);
process.send!(outcome, () => process.exit());
