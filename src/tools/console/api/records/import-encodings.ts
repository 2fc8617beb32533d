/** The encodings that an import offers, by their WHATWG names. This file also runs in browsers. */
export const IMPORT_ENCODINGS = [
  ['utf-8', 'UTF-8, or as the byte-order mark says'],
  ['windows-1252', 'Windows-1252 (Western European)'],
  ['windows-1250', 'Windows-1250 (Central European)'],
  ['windows-1251', 'Windows-1251 (Cyrillic)'],
  ['windows-1253', 'Windows-1253 (Greek)'],
  ['windows-1254', 'Windows-1254 (Turkish)'],
  ['windows-1255', 'Windows-1255 (Hebrew)'],
  ['windows-1256', 'Windows-1256 (Arabic)'],
  ['windows-1257', 'Windows-1257 (Baltic)'],
  ['windows-1258', 'Windows-1258 (Vietnamese)'],
  ['windows-874', 'Windows-874 (Thai)'],
  ['shift_jis', 'Shift JIS (Japanese)'],
  ['euc-kr', 'CP949 or EUC-KR (Korean)'],
  ['gb18030', 'GB18030 or GBK (Simplified Chinese)'],
  ['big5', 'Big5 (Traditional Chinese)'],
  ['macintosh', 'Mac Roman'],
  ['utf-16le', 'UTF-16LE'],
  ['utf-16be', 'UTF-16BE'],
] as const;

export type ImportEncoding = (typeof IMPORT_ENCODINGS)[number][0];
