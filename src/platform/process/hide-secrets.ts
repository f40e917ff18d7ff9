/** Rewrites this process's command line, which every user of the machine can read, if `withoutSecrets` changes one of its words. */
export function hideSecretsOfCommandLine(withoutSecrets: (word: string) => string): void {
  const words = process.argv.slice(2);
  const shown = words.map(withoutSecrets);
  if (shown.some((word, at) => word !== words[at])) process.title = ['memdb', ...shown].join(' ');
}
