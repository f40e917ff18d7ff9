/** The release number, as in package.json. */
export const RELEASE = '0.9.0';
