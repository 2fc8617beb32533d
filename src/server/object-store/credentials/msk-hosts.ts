/** Apart from msk-tokens.ts, because every command checks its settings, and few need AWS's credentials. */

const MSK_HOST = /^(?:[a-z0-9-]+\.)+kafka(?:-serverless)?\.([a-z]{2}(?:-[a-z]+)+-\d+)\.amazonaws\.com(?:\.cn)?$/;

/** Undefined unless the host is a broker of Amazon MSK. */
export function mskRegionOf(host: string): string | undefined {
  return MSK_HOST.exec(host.toLowerCase())?.[1];
}
