/**
 * The hand-back files of releases up to 0.2.0 have only instructions for people. This adds the last line, which names the
 * run and lets Nightshift undo the change.
 */

import { existsSync } from 'node:fs';
import { readdir, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { asTyped } from '../../../common/text/shell-quote.ts';
import type { StoredData } from '../../stored-data.ts';

const TRAILER = '# For Nightshift: ';
const DISABLED = /^# (\S+) is disabled: (nightshift (\S+): .*)$/;
const STOPPED = /^# (.*) on \S+ was stopped for a reboot.*\nopenstack server start (\S+)$/;

export interface HandbackFile {
  readonly path: string;
  readonly lines: readonly string[];
  /** When it was written. */
  readonly since: string;
}

interface Change {
  readonly subject: string;
  readonly summary: string;
  readonly hold: Readonly<Record<string, string>>;
}

export async function migrateHandbackFiles({ stateDir }: Pick<StoredData, 'stateDir'>): Promise<void> {
  const dir = join(stateDir, 'handback');
  if (!existsSync(dir)) return;
  const files: HandbackFile[] = [];
  for (const name of (await readdir(dir)).filter((one) => one.endsWith('.txt'))) {
    const path = join(dir, name);
    const lines = (await readFile(path, 'utf8')).trimEnd().split('\n');
    files.push({ path, lines, since: (await stat(path)).mtime.toISOString() });
  }
  for (const { path, lines } of completeFiles(files)) {
    await writeFile(`${path}.new`, `${lines.join('\n')}\n`, { mode: 0o600, flush: true });
    await rename(`${path}.new`, path);
  }
}

/**
 * Returns the files that get a last line. A file whose first line mentions a disabled hypervisor belongs to the run that
 * disabled it. The run of any other file stays unknown.
 */
export function completeFiles(files: readonly HandbackFile[]): HandbackFile[] {
  const runs = new Map(
    files.flatMap(({ lines: [heading = ''] }) => {
      const [, hypervisor, , run] = DISABLED.exec(heading) ?? [];
      return hypervisor === undefined ? [] : [[hypervisor, run] as const];
    }),
  );
  return files.flatMap((file) => {
    const { path, lines, since } = file;
    if (lines.at(-1)?.startsWith(TRAILER)) return [];
    const [heading = ''] = lines;
    const words = heading.split(/[\s,;:]+/).map((word) => word.replace(/\.$/, ''));
    // "hv01 is disabled" names its hypervisor first. Other headings may begin with the name of a server, which can look
    // like that of a hypervisor, so the last name counts.
    const hypervisor = DISABLED.exec(heading)?.[1] ?? words.findLast((word) => runs.has(word));
    if (hypervisor === undefined) return [];
    const change = recognizeChange(lines, hypervisor);
    const recovery = change && {
      command: `nightshift orphan return ${asTyped([hypervisor])}`,
      summary: change.summary,
      undo: { hypervisor, hold: change.hold },
    };
    const subject = change?.subject ?? basename(path, '.txt');
    const trailer = JSON.stringify({ run: runs.get(hypervisor), subject, since, ...recovery });
    return [{ ...file, lines: [...lines, TRAILER + trailer] }];
  });
}

function recognizeChange(lines: readonly string[], hypervisor: string): Change | undefined {
  const [, , reason] = DISABLED.exec(lines[0] ?? '') ?? [];
  if (reason !== undefined) {
    const summary = `${hypervisor} is disabled in Nova with the reason "${reason}".`;
    return { subject: `hypervisor ${hypervisor}`, summary, hold: { kind: 'disabled', reason } };
  }
  const [, name, id] = STOPPED.exec(lines.join('\n')) ?? [];
  if (name === undefined || id === undefined) return undefined;
  const summary = `${name} on ${hypervisor} was stopped for a reboot.`;
  return { subject: `server ${name} ${id}`, summary, hold: { kind: 'stopped server', id, name } };
}
