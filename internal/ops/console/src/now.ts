// The server's time. The clock of the browser's machine may be wrong.

/** ahead is how much the server's clock is ahead of the browser's, in ms. */
let ahead = 0;

/** now returns the server's time in ms, as its last answer says. */
export function now(): number {
  return Date.now() + ahead;
}

/** correct takes the server's time from an answer that has just come. The header has whole seconds, so a difference below one says nothing. */
export function correct({ headers }: Response): void {
  const off = Date.parse(headers.get('Date') ?? '') + 500 - now();
  if (Math.abs(off) > 1000) ahead += off; // never if the header is missing
}
