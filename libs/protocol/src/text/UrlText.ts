/** Messages about refused addresses. People paste URLs with a password before the `@`, or with a token in the query. */

const login = /(?<![^\s"'=,])(?:([a-z][a-z\d+.-]*:\/\/)|[^\s"'=,@:]+:)\S*@/gi
const query = /(:\/\/[^\s"'?]*\?)[^\s"']+/g

/** Replaces both by stars. */
export const withoutLogins = (text: string): string => text.replaceAll(login, "$1***@").replaceAll(query, "$1***")

/** Whether an argument is meant as a URL, and not as the name of a file. */
export const isUrl = (text: string): boolean => /^\s*(?:[a-z][a-z\d+]*:\/\/|s3:|file:|arn:)/i.test(text)
