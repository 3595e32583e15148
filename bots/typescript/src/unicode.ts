// A string that was cut inside a surrogate pair is not Unicode, and the node rejects a line that contains it.

export function isUnicode(text: string): boolean {
  return !/\p{Surrogate}/u.test(text)
}

/** Replaces each lone surrogate with U+FFFD, as TextEncoder does. */
export function toUnicode(text: string): string {
  return text.replace(/\p{Surrogate}/gu, '\ufffd')
}
