/** Reads the libraries with TypeDoc, which has its own older TypeScript. */
import { basename, join } from "node:path"
import { Application, Converter, makeRecursiveVisitor, ReflectionKind, TSConfigReader, UnknownType } from "typedoc"
import type { ProjectReflection, SomeType, TypeScript } from "typedoc"

/** TypeDoc expands computed types. Above this length, a type is shown as it is written. */
const expandedCharactersMax = 1200

/** Exports, and types that exports name, which are not meant for programs. */
const internals: ReadonlyArray<string> = ["Connector", "Limits", "Login", "Loopback", "Parts"]

export const read = async (entryPoints: Array<string>): Promise<ProjectReflection> => {
  const application = await Application.bootstrapWithPlugins({
    entryPoints,
    tsconfig: join(import.meta.dirname, "../tsconfig.api.json"),
    plugin: ["typedoc-plugin-missing-exports"],
    externalPattern: [
      "**/node_modules/**",
      "**/libs/{gossip,kv,storage}/**",
      "**/libs/raft/src/**/!(RaftError).ts",
      "**/Limits.ts"
    ],
    excludeExternals: true,
    excludeInternal: true,
    skipErrorChecking: true,
    disableSources: true,
    // Comments refer to the member before theirs.
    sort: ["source-order"],
    logLevel: "Error"
  }, [new TSConfigReader()])
  application.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, item) => {
    const symbol = context.getSymbolFromReflection(item)
    // `typeof put` would name something that the reader cannot see.
    if (symbol !== undefined && item.type?.type === "query" && item.kindOf(ReflectionKind.Variable)) {
      item.type = context.converter.convertType(context.withScope(item), context.checker.getTypeOfSymbol(symbol))
    } else clarify(item, symbol?.declarations?.[0])
  })
  application.converter.on(Converter.EVENT_CREATE_SIGNATURE, (_, signature, source) => {
    clarify(signature, source)
    for (const [index, parameter] of (signature.parameters ?? []).entries()) {
      clarify(parameter, parameter.flags.isRest ? undefined : source?.parameters[index])
    }
  })
  const project = await application.convert()
  if (project === undefined) throw new Error("TypeDoc cannot read the sources")
  for (const item of project.getReflectionsByKind(ReflectionKind.SomeExport | ReflectionKind.Parameter)) {
    item.name = (item.flags.isRest ? "..." : "") + item.name.replace("__namedParameters", "options")
    if (internals.includes(item.name)) project.removeReflection(item)
  }
  return project
}

const clarify = (
  item: { type?: SomeType },
  source?: TypeScript.Node & { readonly type?: TypeScript.Node | undefined }
): void => {
  item.type?.visit(qualify)
  const [expanded, written] = [String(item.type), source?.type?.getText().replaceAll(/\s+/g, " ")]
  if (written === undefined) return
  // An object type of another package is expanded without its members.
  if (
    /(?:^|<|\| )\{\}/.test(expanded) || written.startsWith("Config.Wrap") || expanded.length > expandedCharactersMax
  ) {
    item.type = new UnknownType(written)
  }
}

/** These names of Effect mean nothing without their module: `Input` becomes `Duration.Input`. Bytes need no argument. */
const qualify = makeRecursiveVisitor({
  reference: (type) => {
    if (type.name === "Uint8Array") type.typeArguments = []
    if (type.package !== "effect" || !["Any", "Input", "Top"].includes(type.name)) return
    type.name = `${basename(type.symbolId!.packagePath).split(".")[0]}.${type.name}`
  }
})
