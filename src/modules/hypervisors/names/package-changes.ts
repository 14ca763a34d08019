/** The package versions that an update has changed. */
import { formatList } from '../../../common/format.ts';

export type PackageChange = {
  readonly name: string;
  readonly from?: string | undefined;
  readonly to: string;
};

/** `linux-image-amd64 from 6.1.176-1 to 6.1.177-1`. New packages are named only if nothing else has changed. */
export function formatChanges(changes: readonly PackageChange[], shown = changes.length): string {
  const updated = changes.filter(({ from }) => from !== undefined);
  const named = updated.length > 0 ? updated : changes;
  return formatList(
    named.map(({ name, from, to }) =>
      from === undefined ? `${name} ${to}` : `${name} from ${from} to ${to}`,
    ),
    shown,
  );
}
