/** Recognizes the hand-back files of releases up to 0.2.0, which have only instructions for people. */

import type { Orphan } from '../../../../core/engine/runs/orphan.ts';
import { runIdInReason } from '../../tables/disable-reason.ts';
import { type UndoableChange, undoInstructionsFor } from '../../tables/hand-back.ts';

const DISABLED = /^# (\S+) is disabled: (.*)$/;
const STOPPED = /^# (.*) on \S+ was stopped for a reboot.*\nopenstack server start (\S+)$/;

/**
 * Adds the run and the data for undoing the change to files that lack them. A file whose first line mentions a disabled
 * hypervisor belongs to the run that disabled it.
 */
export default function completeOldFiles(files: readonly Orphan[]): Orphan[] {
  const disabled = files.flatMap(({ lines: [firstLine = ''] }) => {
    const [, hypervisor, reason = ''] = DISABLED.exec(firstLine) ?? [];
    const run = runIdInReason(reason);
    return hypervisor === undefined || run === undefined ? [] : [{ hypervisor, run }];
  });
  return files.map((file) => {
    const [heading = ''] = file.lines;
    const words = heading.split(/[\s,;:]+/).map((word) => word.replace(/\.$/, ''));
    const mentioned = words.flatMap((word) => disabled.filter(({ hypervisor }) => hypervisor === word));
    // "hv01 is disabled" names its hypervisor first. Other headings may begin with the name of a server, which can look
    // like that of a hypervisor, so the last name counts.
    const concerned = DISABLED.test(heading) ? mentioned.at(0) : mentioned.at(-1);
    const isComplete = file.run !== '';
    if (isComplete || concerned === undefined) return file;
    const recognized = recognize(file.lines);
    if (recognized === undefined) return { ...file, run: concerned.run };
    const { undo, ...recovery } = undoInstructionsFor(concerned.hypervisor, recognized.change);
    return {
      ...file,
      run: concerned.run,
      subject: recognized.subject,
      ...recovery,
      undo: JSON.stringify(undo),
    };
  });
}

function recognize(lines: readonly string[]): { subject: string; change: UndoableChange } | undefined {
  const [, hypervisor, reason] = DISABLED.exec(lines[0] ?? '') ?? [];
  if (reason !== undefined)
    return { subject: `hypervisor ${hypervisor}`, change: { kind: 'disabled', reason } };
  const [, name, id] = STOPPED.exec(lines.join('\n')) ?? [];
  if (name === undefined || id === undefined) return undefined;
  return { subject: `server ${name} ${id}`, change: { kind: 'stopped server', id, name } };
}
