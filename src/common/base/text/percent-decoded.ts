/** Decodes a part of a URL. Text with a percent sign that begins no escape stays as it is. */
export function percentDecoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
