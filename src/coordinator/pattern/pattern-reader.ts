import { PatternSyntaxError } from './syntax.ts';

/** The text of a pattern and the current read position. */
export class PatternReader {
  readonly text: string;
  at = 0;

  constructor(text: string) {
    this.text = text;
  }

  get done(): boolean {
    return this.at >= this.text.length;
  }

  isAt(token: string): boolean {
    return this.text.startsWith(token, this.at);
  }

  /** Consumes the token if the remaining text starts with it. */
  consume(token: string): boolean {
    if (!this.isAt(token)) return false;
    this.at += token.length;
    return true;
  }

  /** Consumes the match of a sticky regular expression at the current position. */
  consumeMatch(sticky: RegExp): RegExpExecArray | undefined {
    sticky.lastIndex = this.at;
    const match = sticky.exec(this.text) ?? undefined;
    if (match !== undefined) this.at += match[0].length;
    return match;
  }

  /** Consumes one code point. */
  next(): number {
    const code = this.text.codePointAt(this.at)!;
    this.at += code > 0xffff ? 2 : 1;
    return code;
  }

  error(message: string): PatternSyntaxError {
    return new PatternSyntaxError(`${message} at ${this.at}`);
  }
}
