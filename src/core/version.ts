/** The version of this program. Generated from package.json by `npm run gen`. */

export const VERSION = '0.11.0';
