/** Labels for the steps of a Backend.AI upgrade. Most keys start with the release, which the labels keep. */
import { labelsByPattern, type StepLabels } from '../../../core/actions/step-labels.ts';

const LABELS = labelsByPattern({
  'look at what runs there': 'Check the compute sessions and plan the upgrades',
  '**: see whether it can be installed': '$1: Check that the packages can be installed',
  '**: see whether it is time': '$1: Check the maintenance window',
  '**: take no new sessions': '$1: Stop accepting compute sessions',
  '**: take new sessions until then': '$1: Accept compute sessions until the window opens',
  '**: look again': '$1: Check the installed release and the database',
  '**: stop again': '$1: Make sure that all components are still stopped',
  '**: see what the database lacks': '$1: Find the revisions that Alembic would skip',
  '**: mark the database as it was before what it lacks':
    '$1: Stamp the revision before the missing revisions',
  '**: add what the database lacks': '$1: Apply the missing revisions',
  '**: mark the database as it was': '$1: Stamp the original revision again',
  '**: mark the database': '$1: Stamp the newest revision',
  'take new sessions after all': 'Accept compute sessions again',
  'take new sessions in *': 'Accept compute sessions again',
});

const stepLabels: StepLabels = () => LABELS;

export default stepLabels;
