// Escapes names as tokens of NATS subjects. A dot would split the token, so it becomes `=`, which no name contains.
export const token = (name: string): string => name.replaceAll('.', '=')
export const nameOf = (part: string): string => part.replaceAll('=', '.')
