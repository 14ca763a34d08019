/** What the log has of a command that is followed more than once, and what it says about missing output. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { isOutput, parseLine } from '../../../src/core/actions/format-log.ts';
import { RunLogs } from '../../../src/core/engine/runs/run-log.ts';
import { AMONG_OUTPUT } from '../../../src/core/engine/shared-log.ts';
import { DISK_FULL, OMITTED } from '../../../src/core/steps/detached-script.ts';
import { FollowedOutput } from '../../../src/core/steps/followed-output.ts';
import { OutputLog } from '../../../src/core/steps/output-log.ts';

/** One owner of the run. Lines that start with `!` are error output. */
interface Follower {
  readonly requests: readonly (readonly string[])[];
  readonly command?: string;
}

/** Returns the log, with our own remarks in brackets. */
async function logOf(followers: readonly Follower[], maxBytes?: number): Promise<string[]> {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'nightshift-output-'));
  const logs = new RunLogs(dir.path);
  for (const [i, { requests, command = 'first' }] of followers.entries()) {
    const runLog = logs.open('job', 'run');
    {
      await using output = new OutputLog({ log: runLog.log, searchLog: runLog.search }, maxBytes);
      const followed = new FollowedOutput();
      for (const lines of requests) {
        output.onCommand({ id: command, isNew: i === 0 });
        const onLine = followed.readAgain(output);
        for (const line of lines) onLine(line.startsWith('!') ? 'stderr' : 'stdout', line);
      }
    }
    runLog.close();
  }
  const lines = logs.read('run', 0, Infinity).text.toString().trimEnd().split('\n').map(parseLine);
  for (const line of lines) if (line?.level === 'warn') expect(line).toMatchObject(AMONG_OUTPUT);
  return lines.map((line) => (isOutput(line) ? line!.message : `[${line?.message}]`));
}

const remark = (words: string): unknown => expect.stringMatching(`^\\[.*${words}`);
const upTo = (last: number): string[] => Array.from({ length: last }, (_, i) => `${i + 1}`);
const follower = (...lines: string[]): Follower => ({ requests: [lines] });

it('logs each line and each gap once, however often the connection is lost', async () => {
  const requests = [['a', OMITTED], ['a'], ['a', OMITTED, 'z', `unfinished${DISK_FULL}`]];

  expect(await logOf([{ requests }, { requests }])).toEqual([
    'a',
    remark('omitted here'),
    'z',
    'unfinished',
    remark('the disk of the host is full'),
  ]);
});

it('continues each stream where the log has ended, in whichever order the host sends them', async () => {
  const followers = [follower('a', '!a', 'a'), follower(), follower('a', 'a', 'b', '!a', '!b')];

  expect(await logOf(followers)).toEqual(['a', '!a', 'a', 'b', '!b']);
});

it('finds the end of a log that is read in several parts', async () => {
  expect(await logOf([follower(...upTo(4000)), follower(...upTo(4002))])).toEqual(upTo(4002));
});

it('logs all the output of a command that was started again', async () => {
  expect(await logOf([follower('a'), { ...follower('a', 'b'), command: 'second' }])).toEqual(['a', 'a', 'b']);
});

it('is not misled by output that looks like a position', async () => {
  const line = '"position":"first:1:9"';

  expect(await logOf([follower(line), follower(line, 'b')])).toEqual([line, 'b']);
});

it('counts as omitted only the lines that no owner has logged', async () => {
  expect(await logOf([follower(...upTo(6)), follower(...upTo(9)), follower(...upTo(9))], 640)).toEqual([
    ...upTo(2),
    remark('The output is long'),
    remark('At least 3 lines'),
    '6',
    remark('At least 2 lines'),
    '9',
  ]);
});

it('keeps the place of a gap among the lines that are held back', async () => {
  expect(await logOf([follower(...upTo(5), OMITTED, '9')], 1280)).toEqual([
    ...upTo(4),
    remark('The output is long'),
    '5',
    remark('omitted here'),
    '9',
  ]);
});
