/** The options that choose among the rows of a part. */
const CHOICE_OPTIONS = ['loads', 'databases', 'depths', 'cores', 'nodes', 'peers'] as const;
type ChoiceOption = (typeof CHOICE_OPTIONS)[number];

/** By option, the names that a part offers or that the user asked for. */
export type Choices = { readonly [Option in ChoiceOption]?: readonly string[] };

/** What the user asked for; without the option, all that the part offers. */
export function chosen(asked: Choices, offered: Choices, option: ChoiceOption): readonly string[] {
  return (offered[option] ?? []).filter((name) => asked[option]?.includes(name) ?? true);
}

/** Reads lists with commas. @throws Error when none of the `parts` offers a name. */
export function parseChoices(
  lists: { readonly [Option in ChoiceOption]?: string | undefined },
  parts: readonly (readonly [part: string, offered: Choices | undefined])[],
): Choices {
  const asked: { [Option in ChoiceOption]?: string[] } = {};
  for (const option of CHOICE_OPTIONS) {
    const names = lists[option]?.split(',').map((name) => name.trim().toLowerCase());
    if (names === undefined) continue;
    const subject = parts.map(([part]) => part).join(' and ');
    const offered = parts.flatMap(([, choices]) => choices?.[option] ?? []);
    if (offered.length === 0) throw new Error(`${subject} takes no --${option}`);
    const unknown = names.find((name) => !offered.includes(name));
    if (unknown !== undefined) throw new Error(`--${option} of ${subject} are ${offered.join(', ')}, not "${unknown}"`);
    asked[option] = names;
  }
  return asked;
}
