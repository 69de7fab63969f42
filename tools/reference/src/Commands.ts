/** The references of `dkv` and `dkvctl`: the `--help` of each command, as Markdown. */
import * as Ctl from "@dkv/ctl"
import * as Node from "@dkv/node"
import { Console, Effect, Layer, ManagedRuntime, Option } from "effect"
import { CliOutput, type HelpDoc } from "effect/cli"
import * as Topics from "./Topics.ts"

type Program = "dkv" | "dkvctl"

/** The text of each page, by the name of its file. A command with commands below it has a page of its own, and so has each topic. */
export const pages = async (program: Program, guide: string): Promise<ReadonlyMap<string, string>> => {
  const groups = new Map<string, string>()
  const intro = `This page is generated from \`${program} --help\`. For an introduction, read [the guide](${guide}).`
  const own = [`# ${program}`, intro, ...await sections(program, [], [], groups)].join("\n\n")
  return groups.set(`${program}.md`, own)
}

/** The paragraphs of a command and of all commands below it. A shared flag is listed only where it first appears. */
const sections = async (
  program: Program,
  path: ReadonlyArray<string>,
  listed: ReadonlyArray<string>,
  groups: Map<string, string>
): Promise<ReadonlyArray<string>> => {
  const { args = [], description, examples = [], flags, globalFlags = [], subcommands = [], usage } = await helpOf(
    program,
    path
  )
  const words = [program, ...path]
  const commands = subcommands.flatMap(({ commands }) => commands)
  const flagRows = [...flags, ...globalFlags].map(flagRow).filter((row) => !listed.includes(String(row)))
  const repeated = flags.filter((flag) => listed.includes(String(flagRow(flag)))).map(({ name }) => `\`--${name}\``)
  const heading = (text: string): string => path.length === 0 ? `## ${text}` : ""
  const inner: Array<string> = []
  const links = new Map<string, string>()
  for (const { name } of commands) {
    const title = [...words, name].join(" ")
    const own = await sections(program, [...path, name], [...listed, ...flagRows.map(String)], groups)
    const anchor = `#${title.replaceAll(" ", "-")}`
    const topic = program === "dkvctl" && path.length === 0 ? Topics.find(Topics.ofDkvctl, name) : undefined
    if (topic !== undefined) {
      const file = `${program}/${topic.file}.md`
      const before = groups.get(file) ?? `# ${program}: ${topic.title}\n\n${introOf(program, `${program} COMMAND`)}`
      groups.set(file, [before, `## ${title}`, ...own].join("\n\n"))
      links.set(name, file + anchor)
    } else if (path.length === 0 && (await helpOf(program, [name])).subcommands?.length) {
      groups.set(`${program}/${name}.md`, [`# ${title}`, introOf(program, title), ...own].join("\n\n"))
      links.set(name, `${program}/${name}.md`)
    } else {
      inner.push(`${path.length === 1 ? "##" : "###"} ${title}`, ...own)
      links.set(name, anchor)
    }
  }
  const paragraphs = [
    shell([usage]),
    prose(description.replace("the variable in brackets", "its variable")),
    table(
      ["argument", "meaning"],
      args.map((argument) => [`\`${argument.name}\``, prose(meaningOf(argument))])
    ),
    shell(
      examples.map(({ command, description }) => description === undefined ? command : `# ${description}\n${command}`)
    ),
    heading("Flags and variables"),
    table(["flag", "variable", "meaning"], flagRows),
    repeated.length === 0 ? "" : `It also takes these flags from above: ${repeated.join(", ")}.`,
    heading("Commands"),
    table(
      ["command", "what it does"],
      commands.map(({ alias, description, name, shortDescription }) => [
        `[\`${name}\`](${links.get(name)})${alias === undefined ? "" : `, \`${alias}\``}`,
        prose(shortDescription ?? description)
      ])
    )
  ]
  return [...paragraphs, ...inner].filter((text) => text !== "")
}

const introOf = (program: Program, command: string): string =>
  `This page is generated from \`${command} --help\`. [${program}](../${program}.md) has the shared flags.`

const runtime = ManagedRuntime.make(Layer.mergeAll(
  Layer.succeed(Console.Console, { ...console, log: () => {} }),
  Layer.succeed(Ctl.Reach, () => Layer.effectContext(Effect.die("the help needs no cluster"))),
  Ctl.Screen.layer
))

/** Runs the program with `--help`, and takes the help before it becomes text. */
const helpOf = async (program: Program, path: ReadonlyArray<string>): Promise<HelpDoc.HelpDoc> => {
  let help: HelpDoc.HelpDoc | undefined
  const formatHelpDoc = (doc: HelpDoc.HelpDoc): string => {
    help = doc
    return ""
  }
  const formatter = CliOutput.layer({ ...CliOutput.defaultFormatter(), formatHelpDoc })
  await runtime.runPromise(Effect.provide((program === "dkv" ? Node : Ctl).run([...path, "--help"]), formatter))
  if (help === undefined) throw new Error(`${program} ${path.join(" ")} has no help`)
  return help
}

const meaningOf = ({ defaultValue, description }: Pick<HelpDoc.ArgDoc, "defaultValue" | "description">): string =>
  Option.getOrElse(description, () => "") +
  (typeof defaultValue === "string" || typeof defaultValue === "number" ? ` (default: ${defaultValue})` : "")

const flagRow = ({ aliases, name, type, ...flag }: HelpDoc.FlagDoc): ReadonlyArray<string> => {
  const [before = "", variable, after = ""] = meaningOf(flag).split(/ \[\$(\w+)\]/)
  return [
    [`--${name}${type === "boolean" ? "" : ` ${type}`}`, ...aliases].map((flag) => `\`${flag}\``).join(", "),
    variable === undefined ? "" : `\`${variable}\``,
    prose(before + after)
  ]
}

/** Marks flags, variables and words with characters of Markdown as code. */
const prose = (text: string): string =>
  text.replaceAll(/^ {2}/gm, "").replaceAll(
    /`.*?`|((?<=:\n)dkvctl .*|(?<=^|[\s(])(?:--|[^\s(]*[_*$<~@\\])\S*?(?=[.,;:)]*(?:\s|$)))/g,
    (all, code?: string) => code === undefined ? all : `\`${code}\``
  )

const shell = (commands: ReadonlyArray<string>): string =>
  commands.length === 0 ? "" : ["```sh", commands.join("\n\n"), "```"].join("\n")

/** Leaves out empty columns. */
const table = (head: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  rows.length === 0 ? "" : [head, head.map(() => "---"), ...rows]
    .map((cells) => cells.filter((_, column) => rows.some((row) => row[column] !== "")))
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|").replaceAll("\n", " ")).join(" | ")} |`)
    .join("\n")
