/** The notes of a defragmentation run are filed under the names of their servers. */

import { describe, expect, it } from 'vitest';
import { serverName } from '../../../src/common/names.ts';
import type { DefragmentContext } from '../../../src/modules/defragment/steps/defragment-options.ts';
import { NightResult } from '../../../src/modules/defragment/steps/night-result.ts';

const id = '3f2a9c1e-5b7d-4e08-9a61-0c2d4f6b8e13';

describe('the note about a dropped server', () => {
  it.each([
    { label: serverName({ name: 'db', id }), subject: 'server db' },
    { label: serverName({ name: 'my db', id }), subject: 'server my db' },
    { label: id, subject: `server ${id}` },
  ])('is filed under "$subject"', ({ label, subject }) => {
    const notes: unknown[] = [];
    const ctx = { note: (note: unknown) => void notes.push(note) } as unknown as DefragmentContext;
    const night = new NightResult();

    night.recordDropped(ctx, [{ id, name: label, why: 'it is gone' }]);

    expect(notes).toEqual([{ subject, verdict: 'not moved', why: 'it is gone' }]);
    expect(night.dropped).toEqual([{ name: label, why: 'it is gone' }]);
  });
});
