/** Other programs leave objects in a bucket too, such as `.DS_Store`, or `log/` to show a folder. No list has those. */

export const isValid = (name: string): boolean => /^[a-z\d-]+(?:\/[a-z\d-]+)*$/i.test(name)
