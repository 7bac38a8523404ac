"""Prints the facts of a Python package. It only parses the source, so it needs none of the package's dependencies.

Usage: exports.py PACKAGE_DIRECTORY
"""

import ast
import sys
from collections.abc import Iterator
from pathlib import Path

Function = ast.FunctionDef | ast.AsyncFunctionDef


def is_public(name: str) -> bool:
    return name.endswith("__") or not name.startswith("_")


def definitions(body: list[ast.stmt]) -> Iterator[tuple[str, ast.stmt]]:
    for node in body:
        match node:
            case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
                yield name, node
            case ast.AnnAssign(target=ast.Name(id=name)) | ast.Assign(targets=[ast.Name(id=name)]):
                yield name, node
            case ast.TypeAlias(name=ast.Name(id=name)):
                yield name, node


def alternatives(annotation: ast.expr | None) -> list[str]:
    """Splits a union, so that a parameter may come to accept more."""
    match annotation:
        case None:
            return ["Any"]
        case ast.BinOp(left=left, right=right):
            return alternatives(left) + alternatives(right)
        case ast.Subscript(value=ast.Name(id="Required" | "NotRequired"), slice=inner):
            return alternatives(inner)
        case ast.Subscript(value=ast.Name(id="Literal"), slice=ast.Tuple(elts=values)):
            return [ast.unparse(value) for value in values]
        case ast.Subscript(value=ast.Name(id="Literal"), slice=value):
            return [ast.unparse(value)]
        case ast.Subscript(value=ast.Name(id="Sequence"), slice=item):
            return [f"Sequence[{alternative}]" for alternative in alternatives(item)]
        case _:
            return [ast.unparse(annotation)]


class Package:
    """Describes the public modules' exports, and the private modules' types that they expose."""

    def __init__(self, root: Path) -> None:
        self.public: dict[str, dict[str, ast.stmt]] = {}
        self.private: dict[str, ast.stmt] = {}
        self.described: set[str] = set()
        for path in sorted(root.rglob("*.py")):
            if path.parent.name == "migrations":  # only Django calls them
                continue
            names = dict(definitions(ast.parse(path.read_bytes()).body))
            if is_public(path.stem):
                module = ".".join(path.relative_to(root.parent).with_suffix("").parts)
                self.public[module.removesuffix(".__init__")] = names
            else:
                self.private.update(names)

    def describe(self) -> None:
        for module, names in self.public.items():
            print(module)
            exported = [name for name in names if is_public(name)]
            if isinstance(listed := names.get("__all__"), ast.Assign):
                exported = ast.literal_eval(listed.value)
            for name in exported:
                print(module, "exports", name)
                if name in names:
                    self.definition(f"{module}.{name}", names[name])
                else:
                    self.private_definition(name)

    def private_definition(self, name: str) -> None:
        if name not in self.described:
            self.described.add(name)
            self.definition(name, self.private[name])

    def definition(self, subject: str, node: ast.stmt) -> None:
        match node:
            case ast.ClassDef():
                self.class_(subject, node)
            case ast.FunctionDef() | ast.AsyncFunctionDef():
                self.function(subject, node)
            case ast.AnnAssign(annotation=ast.Name(id="TypeAlias"), value=value) | ast.TypeAlias(value=value):
                self.accepts(subject, value)
            case ast.Assign(value=ast.Subscript() | ast.BinOp() as alias):
                self.accepts(subject, alias)
            case _:
                print(subject, "is a value")

    def follow(self, expression: ast.expr | None) -> None:
        """Describes the package's types that an expression names."""
        if expression is None:
            return
        for node in ast.walk(expression):
            if isinstance(node, ast.Name) and node.id in self.private:
                self.private_definition(node.id)

    def accepts(self, subject: str, annotation: ast.expr | None) -> None:
        for alternative in alternatives(annotation):
            print(subject, "accepts", alternative)
        self.follow(annotation)

    def function(self, subject: str, node: Function) -> None:
        kind = "async def" if isinstance(node, ast.AsyncFunctionDef) else "def"
        print(subject, kind, "returns", " | ".join(sorted(alternatives(node.returns))))
        self.follow(node.returns)
        for decorator in node.decorator_list:
            print(subject, "is decorated with", ast.unparse(decorator))

        arguments = node.args
        positional = [argument for argument in arguments.posonlyargs + arguments.args if argument.arg != "self"]
        for position, argument in enumerate(positional):
            print(f"{subject}({argument.arg}) has position {position}")
        for argument in positional + arguments.kwonlyargs:
            self.accepts(f"{subject}({argument.arg})", argument.annotation)
        for stars, rest in (("*", arguments.vararg), ("**", arguments.kwarg)):
            if rest:
                self.accepts(f"{subject}({stars})", rest.annotation)

        for argument in positional[: len(positional) - len(arguments.defaults)]:
            print(subject, "requires", argument.arg)
        for argument, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True):
            if default is None:
                print(subject, "requires", argument.arg)

    def class_(self, subject: str, node: ast.ClassDef) -> None:
        print(subject, "is a class")
        for base in node.bases:
            print(subject, "extends", ast.unparse(base))
            self.follow(base)
        for name, member in definitions(node.body):
            if not is_public(name):
                continue
            if isinstance(member, ast.AnnAssign):
                self.accepts(f"{subject}.{name}", member.annotation)
                if is_required(node, member):
                    print(subject, "requires", name)
            elif name != "__post_init__":
                self.definition(f"{subject}.{name}", member)
        for position, name in enumerate(positional_fields(node)):
            print(f"{subject}.{name} has position {position}")
        self.attributes(subject, node)

    def attributes(self, subject: str, node: ast.ClassDef) -> None:
        """Describes the public attributes that methods assign, such as the client's `endpoints`."""
        for statement in ast.walk(node):
            match statement:
                case ast.Assign(targets=[ast.Attribute(value=ast.Name(id="self"), attr=name)]) if is_public(name):
                    print(f"{subject}.{name} is an attribute")
                    if isinstance(statement.value, ast.Call):
                        self.follow(statement.value.func)


def is_required(owner: ast.ClassDef, field: ast.AnnAssign) -> bool:
    """Reports whether a caller must give a field of a dataclass or TypedDict."""
    if field.value is not None:
        return False
    annotation = ast.unparse(field.annotation)
    if "total=False" in map(ast.unparse, owner.keywords):
        return annotation.startswith("Required[")
    return not annotation.startswith("NotRequired[")


def positional_fields(node: ast.ClassDef) -> Iterator[str]:
    """Yields the fields that a dataclass's constructor takes by position."""
    decorators = " ".join(map(ast.unparse, node.decorator_list))
    if "dataclass" not in decorators:
        return
    if "kw_only=True" in decorators:
        return
    for name, member in definitions(node.body):
        if not isinstance(member, ast.AnnAssign):
            continue
        if ast.unparse(member.annotation) == "KW_ONLY":
            return
        yield name


if __name__ == "__main__":
    Package(Path(sys.argv[1])).describe()
