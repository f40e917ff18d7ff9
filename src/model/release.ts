/** The release number, as in package.json. */
export const RELEASE = '0.10.0';
