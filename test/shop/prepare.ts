/**
 * Builds every release, because the shop is upgraded from each of them in a sandbox without internet access. The shop also needs
 * what test/cluster/prepare.ts builds. Run: node test/shop/prepare.ts
 */
import { findReleasedSluice } from '../harness/sluice/released-sluice.ts';
import { RELEASES } from '../harness/sluice/releases.ts';

for (const release of RELEASES) {
  await findReleasedSluice(release);
  console.log(`Sluice ${release}: ready`);
}
