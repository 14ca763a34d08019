/** Shows in `nightshift status` which EDPM nodes an update has left without their reboot. */
import { formatList } from '../../common/format.ts';
import type { OverviewSource } from '../../core/console/overview.ts';
import type { Engine } from '../../core/engine/engine.ts';
import { reportText } from '../../core/reports/text.ts';
import { REBOOTS_LEFT } from './tables.ts';

const MAX_NAMED = 5;
const CHECK_AGAIN = {
  label: 'Afterwards, check again',
  command: 'nightshift run update-edpm --option phase=reboots',
};

export default {
  async status({ engine }: { readonly engine: Pick<Engine, 'control'> }) {
    const rows = (await engine.control.rows(REBOOTS_LEFT)).values();
    const items = [...Map.groupBy(rows, ({ need, at }) => `${need} ${at}`).values()].map((group) => {
      const { need, at } = group[0]!;
      const nodes = group.map(({ node }) => node).toSorted();
      const finding = need === 'yes' ? 'needed a reboot' : 'could not be checked for a pending reboot';
      const text = reportText`On ${{ at }}, ${formatList(nodes, MAX_NAMED)} ${finding}.`;
      return { text, facts: { nodes }, actions: [CHECK_AGAIN] };
    });
    return items.length === 0 ? [] : [{ key: 'edpm', title: 'EDPM nodes to reboot', items }];
  },
} satisfies OverviewSource;
