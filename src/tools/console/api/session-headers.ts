/** What a page tells the server about itself with each request. Browser code imports this file. */

/**
 * The percent-encoded name of the user that the page shows. All tabs share the session cookie, so a login in one of them would
 * otherwise change whom the others act as. A download link sends the name as a query parameter instead.
 */
export const SHOWN_USER = 'sluice-user';

/** Present if the user has not touched the page since its previous request. */
export const UNATTENDED = 'sluice-unattended';
