/**
 * The table of meetings: plays each thing that stands for hours or days against each thing that can happen meanwhile.
 *
 *   npm run test:meetings -- [--choice] [--half 1|2] [--list] [PATTERN...]
 *
 * A pair is played if its name matches all patterns. `--choice` takes the pairs of CI, and `--half` every other pair, so
 * that two cores can share the work. `var/bench/` gets the events and mails of each story.
 */
import '../../../src/use-modules.ts';
import { parseArgs } from 'node:util';
import { messageOf } from '../../../src/common/errors.ts';
import { openLog } from '../bench/life-log.ts';
import { CHOICE, nameOf, PAIRS } from './pairs.ts';
import { playPair } from './play.ts';
import { playStory, STORIES } from './stories.ts';

const { values, positionals } = parseArgs({
  options: { choice: { type: 'boolean' }, half: { type: 'string' }, list: { type: 'boolean' } },
  allowPositionals: true,
});
type Trace = Parameters<typeof playPair>[1];
const pairs = [
  ...(values.choice ? CHOICE : PAIRS).map((pair) => ({
    name: nameOf(pair),
    play: (trace: Trace) => playPair(pair, trace),
  })),
  ...Object.entries(STORIES)
    .filter(([, { isInCi }]) => isInCi || !values.choice)
    .map(([name, story]) => ({ name: `story: ${name}`, play: (trace: Trace) => playStory(story, trace) })),
]
  .filter(({ name }) => positionals.every((pattern) => new RegExp(pattern).test(name)))
  .filter((_, i) => values.half === undefined || Number(values.half) === (i % 2) + 1);
if (pairs.length === 0) {
  console.error('No pair matches. To see their names, run: npm run test:meetings -- --list');
  process.exit(1);
}
if (values.list) {
  console.log(pairs.map(({ name }) => name).join('\n'));
  process.exit(0);
}

function cpuSeconds(since?: NodeJS.CpuUsage): string {
  const { user, system } = process.cpuUsage(since);
  return `${((user + system) / 1e6).toFixed(1)} s of CPU time`;
}

let failed = 0;
for (const [i, { name, play }] of pairs.entries()) {
  const log = openLog(`meetings-${name.replaceAll(/\W+/g, '-')}`);
  const before = process.cpuUsage();
  const faults = await play(log.trace).catch((error: unknown) => [
    `it could not be played: ${messageOf(error)}`,
  ]);
  await log.close();
  console.log(
    `${i + 1} of ${pairs.length}: ${name} ${faults.length > 0 ? 'fails' : 'passes'} (${cpuSeconds(before)})`,
  );
  if (faults.length === 0) continue;
  failed += 1;
  for (const line of [...faults, `See ${log.stem}.log`]) console.error(`  ${line}`);
}
console.log(`\nThe table took ${cpuSeconds()}.\nmeetings: ${pairs.length - failed} passed, ${failed} failed`);
process.exitCode = failed > 0 ? 1 : 0;
