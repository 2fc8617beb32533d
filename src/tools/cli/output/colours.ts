import picocolors from 'picocolors';

const areTerminals = process.stdout.isTTY === true && process.stderr.isTTY === true;

/** Disabled if standard output or standard error goes to a file or a pipe, whatever the environment variables say. */
export const colours = picocolors.createColors(areTerminals && process.env['NO_COLOR'] === undefined);
