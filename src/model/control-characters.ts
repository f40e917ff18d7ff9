/** Characters that control a terminal or reverse the direction of text. */
const CONTROL_CHARACTERS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const CONTROL_CHARACTERS_EXCEPT_LAYOUT = /(?!\r?\n|\t)[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Escapes control characters as in `\u001b`, except line ends and tabs. JSON keeps its meaning. */
export function escapeControlCharacters(text: string): string {
  return text.replace(CONTROL_CHARACTERS_EXCEPT_LAYOUT, unicodeEscape);
}

/** Like `escapeControlCharacters`, but escapes line ends and tabs too. */
export function escapeToSingleLine(text: string): string {
  return text.replace(CONTROL_CHARACTERS, unicodeEscape);
}

/** Text as a JSON string without any control character. `JSON.stringify` alone leaves those above U+001F. */
export function quoteText(text: string): string {
  return escapeToSingleLine(JSON.stringify(text));
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
