// Prints the facts of the TypeScript package. Types are described by their structure, so a type
// that is not exported may be renamed.
//
// Usage: node exports.mjs PACKAGE_DIRECTORY NODE_MODULES
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join, posix } from "node:path";
import { argv } from "node:process";

/** @import { Signature, Symbol, Type } from "typescript" */

/**
 * The position of a type in the package's interface.
 *
 * @typedef {object} Place
 * @property {string} subject The start of its lines.
 * @property {boolean} input Whether the application supplies the value.
 * @property {Type[]} parents The enclosing types, which end a recursion.
 */

const [root, modules] = argv.slice(2);
/** @type {typeof import("typescript")} */
const ts = createRequire(import.meta.url)(join(modules, "typescript"));

const entries = entryPoints();
const program = ts.createProgram([...entries.values()], {
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.NodeNext,
  strict: true,
  allowJs: true,
  types: [],
  // The result must not depend on what is installed in the package's directory.
  paths: { "*": [join(modules, "*")] },
});
const checker = program.getTypeChecker();

for (const [name, path] of entries) {
  const module = checker.getSymbolAtLocation(program.getSourceFile(path));
  for (const symbol of checker.getExportsOfModule(module)) describeExport(`${name}.${symbol.name}`, symbol);
}

/** @returns {Map<string, string>} The source file of each name that an application can import. */
function entryPoints() {
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const paths = new Map();
  for (const [subpath, target] of Object.entries(manifest.exports)) {
    const built = basename(target.default ?? target);
    const name = posix.join(manifest.name, subpath);
    if (built === "portal.js") {
      // build.mjs copies this file into the package.
      paths.set(name, join(root, "../../internal/server/console/kit/layout/static/embed.js"));
    } else if (built.endsWith(".js")) {
      paths.set(name, join(root, "src", built.replace(/\.js$/, ".ts")));
    }
  }
  return paths;
}

/**
 * @param {string} subject
 * @param {Symbol} exported
 * @returns {void}
 */
function describeExport(subject, exported) {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const place = { subject, input: false, parents: [] };
  if (symbol.flags & ts.SymbolFlags.Type) {
    console.log(subject, "is a type");
    // The functions that take or return the type describe it further.
    for (const property of ownProperties(checker.getDeclaredTypeOfSymbol(symbol))) console.log(subject, "has", property.name);
  }
  if (exported.declarations.some(ts.isTypeOnlyImportOrExportDeclaration)) return;
  if (symbol.flags & ts.SymbolFlags.Value) describeType(place, checker.getTypeOfSymbol(symbol));
}

/**
 * @param {Place} place
 * @param {Type} type
 * @returns {void}
 */
function describeType(place, type) {
  const members = type.isUnion() ? type.types : [type];
  const names = [...new Set(members.map(typeName))].sort();
  if (place.input) {
    for (const name of names) console.log(place.subject, "accepts", name);
  } else {
    // One line, so that a result cannot gain an alternative such as undefined.
    console.log(place.subject, "is", names.join(" | "));
  }
  for (const member of members) {
    if (!place.parents.includes(member)) describeParts({ ...place, parents: [...place.parents, member] }, member);
  }
}

/**
 * @param {Place} place
 * @param {Type} type
 * @returns {void}
 */
function describeParts(place, type) {
  const { subject } = place;
  if (!isOwn(type)) {
    for (const [index, argument] of typeArguments(type).entries()) {
      describeType({ ...place, subject: `${subject}<${index}>` }, argument);
    }
    return;
  }
  for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) describeSignature(place, signature);
  for (const property of ownProperties(type)) {
    describeType({ ...place, subject: `${subject}.${property.name}` }, checker.getTypeOfSymbol(property));
    const optional = property.flags & ts.SymbolFlags.Optional;
    if (place.input && !optional) console.log(subject, "requires", property.name);
  }
}

/**
 * @param {Place} place
 * @param {Signature} signature
 * @returns {void}
 */
function describeSignature(place, signature) {
  const { subject, input } = place;
  for (const [index, parameter] of signature.parameters.entries()) {
    describeType({ ...place, subject: `${subject}(${index})`, input: !input }, checker.getTypeOfSymbol(parameter));
    if (!checker.isOptionalParameter(parameter.valueDeclaration)) console.log(subject, "requires argument", index);
  }
  describeType({ ...place, subject: `${subject}()` }, signature.getReturnType());
}

/**
 * @param {Type} type
 * @returns {string}
 */
function typeName(type) {
  if (type.isIntersection()) return typeName(type.types[0]); // the other members only add properties
  if (isOwn(type)) return type.getCallSignatures().length > 0 ? "function" : "object";
  if (typeArguments(type).length > 0) return (type.aliasSymbol ?? type.symbol)?.name ?? "tuple";
  return checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation);
}

/**
 * Returns the arguments of a standard type, such as Promise. Those of another library's types
 * vary with its version.
 *
 * @param {Type} type
 * @returns {readonly Type[]}
 */
function typeArguments(type) {
  const file = (type.aliasSymbol ?? type.symbol)?.declarations?.[0].getSourceFile();
  if (file && !program.isSourceFileDefaultLibrary(file)) return [];
  if (type.objectFlags & ts.ObjectFlags.Reference) return checker.getTypeArguments(type);
  return type.aliasTypeArguments ?? [];
}

/**
 * Reports whether a type is an object or function that the package declares.
 *
 * @param {Type} type
 * @returns {boolean}
 */
function isOwn(type) {
  if (type.isIntersection()) return type.types.some(isOwn);
  if (!(type.flags & ts.TypeFlags.Object)) return false;
  // The properties identify a mapped type, such as Partial<Options>.
  return isDeclaredHere(type.symbol) || ownProperties(type).length > 0;
}

/**
 * @param {Symbol | undefined} symbol
 * @returns {boolean}
 */
function isDeclaredHere(symbol) {
  return symbol?.declarations?.some((declaration) => !declaration.getSourceFile().isDeclarationFile) ?? false;
}

/**
 * @param {Type} type
 * @returns {Symbol[]} The public properties that the package declares.
 */
function ownProperties(type) {
  return type
    .getProperties()
    .filter(isDeclaredHere)
    .filter((property) => !property.name.startsWith("#"))
    .filter((property) => !(ts.getCombinedModifierFlags(property.declarations[0]) & ts.ModifierFlags.NonPublicAccessibilityModifier));
}
