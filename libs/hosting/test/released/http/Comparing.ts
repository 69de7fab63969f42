/** Today's routes of actors and workflows answer as those of a release. An answer may have more fields, and a route more options. */
import { expect } from "@effect/vitest"
import * as Fs from "node:fs"
import { silenceLog } from "../Quiet.ts"
import * as Asker from "./Asker.ts"
import { type Definition, withShop } from "./Shop.ts"

/** Leaves out the optional `parameters` that OpenAPI lists behind those of the release. */
const withoutNewOptions = (today: any, released: any): unknown => {
  if (typeof today !== "object" || today === null || Array.isArray(today)) return today
  return Object.fromEntries(
    Object.entries<any>(today).map(([name, value]) => [
      name,
      name === "parameters"
        ? value.filter((one: any, at: number) => one.required === true || at < (released?.parameters?.length ?? 0))
        : withoutNewOptions(value, released?.[name])
    ])
  )
}

/** A call or an event without a schema takes no payload. Up to 0.4.0, OpenAPI gave it a body with the schema `{}`. */
const withoutUncheckedBodies = (line: string): Asker.Answer =>
  JSON.parse(line, (name, value) => {
    const title = name === "requestBody" ? value.content["application/json"].schema.$ref?.split("/").at(-1) : name
    return title?.endsWith(".payload") && line.includes(`"${title}":{}`) ? undefined : value
  })

/** `Recording.ts` has written the file. `changed` has the answers that differ on purpose, by their lines in it. */
export const expectAnswers = async (
  definition: Definition,
  requests: ReadonlyArray<Asker.Request>,
  file: URL,
  changed: Readonly<Record<number, Partial<Asker.Answer>>> = {}
): Promise<void> => {
  silenceLog()
  const answers = Fs.readFileSync(file, "utf8").trimEnd().split("\n")
    .map((line, at): Asker.Answer => ({ ...withoutUncheckedBodies(line), ...changed[at + 1] }))
  expect(answers).toHaveLength(requests.length)

  await withShop(definition, async (shop) => {
    const ask = Asker.make(shop)
    for (const [at, request] of requests.entries()) {
      const message = `line ${at + 1} of answers.jsonl`
      if (request.line.startsWith("GET")) {
        const answer = async (): Promise<unknown> => withoutNewOptions(await ask(request), answers[at])
        await expect.poll(answer, { timeout: 45_000, message }).toMatchObject(answers[at]!)
      } else {
        expect(await ask(request), message).toMatchObject(answers[at]!)
      }
    }
  })
}
