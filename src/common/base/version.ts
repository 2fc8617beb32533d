/** The version of Sluice. scripts/generators/write-version.ts copies it from package.json. */
export const SLUICE_VERSION: string = '0.11.0';
