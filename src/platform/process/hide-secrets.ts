/** From the scheme of a URL to its last `@`, since a password may have more of them. */
const CREDENTIALS = /:\/\/.*@/s;

/** Takes the credentials of URLs out of this process's command line, which every user of the machine can read. */
export function hideSecretsOfCommandLine(): void {
  const words = process.argv.slice(2);
  if (words.some((word) => CREDENTIALS.test(word)))
    process.title = ['memdb', ...words.map((word) => word.replace(CREDENTIALS, '://*@'))].join(' ');
}
