/** How many records the page of a live view keeps. The server skips none of them. This file also runs in browsers. */
export const MAX_LIVE_RECORDS = 500;
