import { packageNames } from '../scripts/build/packages.ts';
import type { Publication } from '../scripts/release/scoped-pages.ts';

const { SLUICE_SITE_SCOPE: scope, IMAGE_NAME: image } = process.env;

/** Where the release is published. Undefined for the site of a clone. */
export const PUBLICATION: Publication | undefined = scope ? { names: packageNames(scope), image } : undefined;
