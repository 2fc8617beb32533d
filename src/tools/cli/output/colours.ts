import { type InspectColor, styleText } from 'node:util';

/** Off if standard output or standard error goes to a file or a pipe, whatever the environment variables say. */
const isEnabled = process.stdout.isTTY && process.stderr.isTTY && process.env['NO_COLOR'] === undefined;

function style(format: InspectColor): (text: string) => string {
  return (text) => (isEnabled ? styleText(format, text, { validateStream: false }) : text);
}

export const colours = {
  bold: style('bold'),
  dim: style('dim'),
  cyan: style('cyan'),
  green: style('green'),
  red: style('red'),
  yellow: style('yellow'),
};
