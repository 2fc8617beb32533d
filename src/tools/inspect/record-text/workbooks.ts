/** An import cannot read Excel workbooks. This file also runs in browsers. */
export const SAVE_AS_CSV = 'Save the sheet as CSV (in Excel: File > Save As > CSV UTF-8), and import that file.';

export function isWorkbook(fileName: string): boolean {
  return /\.xlsx$/i.test(fileName);
}
