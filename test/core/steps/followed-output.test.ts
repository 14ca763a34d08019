/** What the log says about output that is repeated or missing. */
import { expect, it } from 'vitest';
import { AMONG_OUTPUT } from '../../../src/core/engine/shared-log.ts';
import { DISK_FULL, OMITTED } from '../../../src/core/steps/detached-script.ts';
import { FollowedOutput } from '../../../src/core/steps/followed-output.ts';
import { OutputLog } from '../../../src/core/steps/output-log.ts';

/** Returns the log, with our own remarks in brackets. */
async function logOf(requests: string[][], { isNew = true, maxBytes = 10_000 } = {}): Promise<string[]> {
  const events: string[] = [];
  const write = (text: string, fields: object = {}) =>
    void events.push('stream' in fields ? text : `[${text}]`);
  const warn = (text: string, fields?: object) => {
    expect(fields).toEqual(AMONG_OUTPUT);
    events.push(`[${text}]`);
  };
  const followed = new FollowedOutput();
  if (isNew) followed.markAsNew();
  {
    await using output = new OutputLog({ info: write, warn, error: write }, maxBytes);
    for (const lines of requests) {
      const onLine = followed.readAgain(output);
      for (const line of lines) onLine('stdout', line);
    }
  }
  return events;
}

const remark = (words: string): unknown => expect.stringMatching(`^\\[.*${words}`);

it('logs each line and each gap once, however often the connection is lost', async () => {
  expect(await logOf([['a', OMITTED], ['a'], ['a', OMITTED, 'z', `unfinished${DISK_FULL}`]])).toEqual([
    'a',
    remark('omitted here'),
    'z',
    'unfinished',
    remark('the disk of the host is full'),
  ]);
});

it('says that the output starts again if the command was already running, unless it has printed nothing', async () => {
  expect(await logOf([['a'], ['a', 'b']], { isNew: false })).toEqual([remark('starts again'), 'a', 'b']);
  expect(await logOf([[]], { isNew: false })).toEqual([]);
});

it('keeps the place of a gap among the lines that are held back', async () => {
  expect(await logOf([['1', '2', '3', '4', '5', OMITTED, '9']], { maxBytes: 1280 })).toEqual([
    ...'1234'.split(''),
    remark('The output is long'),
    '5',
    remark('omitted here'),
    '9',
  ]);
});
