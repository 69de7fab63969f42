/** Identity of a member: 64 random bits as 16 lower-case hex digits. It is generated once and never reused. */
export type MemberId = string

/** Ids are stored as 64 bits. Any other text would come back as a different id. */
export const isMemberId = (id: string): boolean => /^(?!0{16})[0-9a-f]{16}$/.test(id)
