/** The announcement source contract for mail folders and mbox files, including rotated ones. */
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  emlFolderSource,
  maildirSource,
} from '../../../src/modules/ai-factory/clients/announcements/mail-files.ts';
import { mboxSource } from '../../../src/modules/ai-factory/clients/announcements/mbox.ts';
import { describeSource, readOn, type Side, subjectOf } from './contract.ts';
import { garbage, mailOf } from './mails.ts';

/** For tests that really wait for a second. */
const SETTLED = { settledMs: 20 };
const never = new AbortController().signal;

function folder(): string {
  return mkdtempSync(join(tmpdir(), 'ns-source-'));
}

/** Adds a file by rename, as required, with a later timestamp than all others. */
async function putFile(path: string, content: string | Buffer): Promise<void> {
  const beside = join(path, '../.new');
  writeFileSync(beside, content);
  renameSync(beside, path);
}

async function openMaildir(): Promise<Side> {
  const maildir = folder();
  for (const name of ['new', 'cur', 'tmp']) mkdirSync(join(maildir, name));
  let mails = 0;
  const put = async (content: string | Buffer): Promise<void> => {
    mails += 1;
    const number = String(mails).padStart(6, '0');
    // Every other mail was already opened by a mail client.
    const name = mails % 2 === 0 ? `cur/17000${number}.x.host:2,S` : `new/17000${number}.x.host`;
    writeFileSync(join(maildir, 'tmp', number), content);
    renameSync(join(maildir, 'tmp', number), join(maildir, name));
  };
  return {
    open: () => maildirSource('list', { maildir, ...SETTLED }),
    add: async (...subjects) => {
      for (const subject of subjects) await put(mailOf(subject));
    },
    addGarbage: () => put(garbage()),
    breakDown: async () => rmSync(join(maildir, 'new'), { recursive: true }),
    close: async () => rmSync(maildir, { recursive: true }),
  };
}

async function openFolder(): Promise<Side> {
  const dir = folder();
  let mails = 0;
  const put = (content: string | Buffer): Promise<void> => {
    mails += 1;
    return putFile(join(dir, `${String(mails).padStart(6, '0')}.eml`), content);
  };
  writeFileSync(join(dir, 'README'), 'Subject: no mail\n\nDrop mails here.\n');
  mkdirSync(join(dir, 'folder.eml'));
  return {
    open: () => emlFolderSource('drop', { folder: dir, ...SETTLED }),
    add: async (...subjects) => {
      for (const subject of subjects) await put(mailOf(subject));
    },
    addGarbage: () => put(garbage()),
    breakDown: async () => rmSync(dir, { recursive: true }),
    close: async () => rmSync(dir, { recursive: true, force: true }),
  };
}

const FROM = 'From release@x.example Tue Nov 24 10:00:00 2026';

function inMbox(content: string): string {
  return `${FROM}\n${content.replaceAll(/^(>*From )/gm, '>$1')}\n`;
}

async function openMbox(): Promise<Side> {
  const dir = folder();
  const mbox = join(dir, 'list.mbox');
  writeFileSync(mbox, '');
  return {
    open: () => mboxSource('archive', { mbox, ...SETTLED }),
    add: async (...subjects) => appendFileSync(mbox, subjects.map((one) => inMbox(mailOf(one))).join('')),
    addGarbage: async () =>
      appendFileSync(mbox, Buffer.concat([Buffer.from(`${FROM}\n`), garbage(), Buffer.from('\n\n')])),
    breakDown: async () => rmSync(mbox),
    close: async () => rmSync(dir, { recursive: true }),
  };
}

describeSource('a maildir', openMaildir);
describeSource('a folder of .eml files', openFolder);
describeSource('an mbox file', openMbox);

let dir: string;
beforeEach(() => {
  dir = folder();
});
afterEach(() => rmSync(dir, { recursive: true }));

describe('a folder of mails', () => {
  const open = () => emlFolderSource('drop', { folder: dir, ...SETTLED });

  it('reads a new mail file even if it is older than the files that were already read', async () => {
    await putFile(join(dir, 'b.eml'), mailOf('one'));
    const { cursor } = await readOn(open());
    writeFileSync(join(dir, '.old'), mailOf('two'));
    utimesSync(join(dir, '.old'), new Date(0), new Date(0));
    renameSync(join(dir, '.old'), join(dir, 'a.eml'));

    expect((await readOn(open(), cursor)).subjects).toEqual(['two']);
  });

  it('reads a mail folder from the start after the clock was set back, so that no mail is missed', async () => {
    await putFile(join(dir, 'a.eml'), mailOf('one'));
    const tomorrow = { changedNs: String(BigInt(Date.now() + 86_400_000) * 1_000_000n), name: 'z.eml' };

    expect((await readOn(open(), tomorrow)).subjects).toEqual(['one']);
  });
});

describe('an mbox', () => {
  const mbox = (): string => join(dir, 'list.mbox');
  const open = () => mboxSource('archive', { mbox: mbox(), ...SETTLED });
  const write = (...contents: string[]) => writeFileSync(mbox(), contents.map(inMbox).join(''));

  it('does not mistake a line in a mail body for the start of the next mail', async () => {
    const text = `${mailOf('one')}\nFrom here on it is quiet.\n\nFrom: nobody\n\n>From you\n>>From us\n`;
    write(text, mailOf('two'));
    // Some writers do not escape such lines.
    appendFileSync(mbox(), `${FROM}\n${mailOf('three')}\n\nFrom now on there is no time in this line\n\n`);

    const page = await open().read(undefined, { most: 9, maxBytes: 10_000, signal: never });

    expect(page.items.map(subjectOf)).toEqual(['one', 'two', 'three']);
    const [first] = page.items;
    expect(first?.kind === 'mail' && Buffer.from(first.raw).toString()).toBe(`${text}\n`);
  });

  it.each([
    'From release@x.example Tue Nov 24 10:00:00 2026',
    'From - Tue Nov  3 10:00:00 2026',
    'From release at x.example  Tue Nov 24 10:00:00 2026 +0000',
    'From 17@xxx Tue Nov 24 10:00:00 +0000 2026',
    'From release@x.example Tue, 24 Nov 2026 10:00:00 GMT',
  ])('recognizes the mbox separator line of different mail programs: %s', async (line) => {
    writeFileSync(mbox(), ['one', 'two'].map((one) => `${line}\r\n${mailOf(one)}\n`).join(''));

    expect((await readOn(open())).subjects).toEqual(['one', 'two']);
  });

  it.each<[string, (mails: readonly string[]) => string]>([
    ['without an empty line between mails', (all) => all.map((one) => `${FROM}\n${one}`).join('')],
    [
      'by length, with nothing escaped',
      (all) =>
        all
          .map((one) => `${FROM}\nContent-Length: ${one.length - one.indexOf('\n\n') - 2}\n${one}\n`)
          .join(''),
    ],
    ['with a mark of its order of bytes', (all) => `\ufeff${all.map(inMbox).join('')}`],
  ])('reads an mbox file that was written %s', async (_, written) => {
    const quoting = `${mailOf('one')}\n${FROM}\nthey wrote to us.\n`;
    writeFileSync(mbox(), written([quoting, mailOf('two'), mailOf('three')]));

    const { items } = await open().read(undefined, { most: 9, maxBytes: 10_000, signal: never });

    expect(items.map(subjectOf)).toEqual(['one', 'two', 'three']);
    expect(items[0]?.kind === 'mail' && Buffer.from(items[0].raw).toString()).toContain(
      `\n${FROM}\nthey wrote`,
    );
  });

  it.each([
    ['from which a mail was taken out', () => write(mailOf('two'), mailOf('three'))],
    ['that is another one', () => write(...Array.from({ length: 9 }, (_, n) => mailOf(`other ${n}`)))],
    ['that was started again', () => write(mailOf('three'))],
  ])('reads an mbox file from the start in this case: %s', async (_, change) => {
    write(mailOf('one'), mailOf('two'));
    const { cursor } = await readOn(open());
    change();

    const { subjects } = await readOn(open(), cursor);

    expect(subjects).toEqual((await readOn(open())).subjects);
    expect(subjects.length).toBeGreaterThan(0);
  });

  it('finishes reading a rotated mbox file before it reads the new file', async () => {
    write(mailOf('one'));
    const { cursor } = await readOn(open());
    appendFileSync(mbox(), ['two', 'three'].map((one) => inMbox(mailOf(one))).join(''));
    renameSync(mbox(), `${mbox()}.1`);
    writeFileSync(`${mbox()}.2`, inMbox(mailOf('old')));
    write(mailOf('four'));

    const { subjects, cursor: next } = await readOn(open(), cursor);

    expect(subjects).toEqual(['two', 'three', 'four']);
    expect((await readOn(open(), next)).subjects).toEqual([]);
  });

  it('leaves a mail that is still being written for the next read', async () => {
    write(mailOf('one'));
    appendFileSync(mbox(), `${FROM}\nSubject: two\n\nThe first half`);
    const writer = setInterval(() => appendFileSync(mbox(), ', more'), 2);

    const begun = await readOn(open()).finally(() => clearInterval(writer));
    appendFileSync(mbox(), ' and the last.\n\n');
    const page = await open().read(begun.cursor, { most: 9, maxBytes: 10_000, signal: never });

    expect(begun.subjects).toEqual(['one']);
    expect(page.items.map(subjectOf)).toEqual(['two']);
    expect(page.items.map((item) => item.kind === 'mail' && Buffer.from(item.raw).toString())).toEqual([
      expect.stringMatching(/^Subject: two\n\nThe first half(, more)+ and the last\.\n\n$/),
    ]);
  });

  it('keeps no more than the requested number of bytes when an mbox file has an extremely long line', async () => {
    write(`Subject: one\n\n${'x'.repeat(3_000_000)}\nFrom me 10:00 2026\n`, mailOf('two'));

    const page = await open().read(undefined, { most: 9, maxBytes: 1000, signal: never });

    expect(page.items.map(subjectOf)).toEqual(['one', 'two']);
    expect(page.items.map((item) => item.kind === 'mail' && [item.raw.length, item.isCut])).toEqual([
      [1000, true],
      [expect.any(Number), false],
    ]);
  });

  it('rejects a file that is not in mbox format', async () => {
    writeFileSync(mbox(), mailOf('one'));

    const failed = readOn(open());

    await expect(failed).rejects.toMatchObject({ name: 'SourceError', retryable: false });
    await expect(failed).rejects.toThrow(
      /^announcements\.sources\.archive cannot be read\. The file is not in mbox format: its first line is not/,
    );
  });
});
