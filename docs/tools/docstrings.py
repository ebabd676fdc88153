"""A Griffe extension that prepares the package's docstrings for the site. They are written for `help()`.

A docstring has paragraphs, examples for doctest, and tables of two aligned columns: names and their meaning. A row
about an attribute becomes that attribute's docstring. A public member that has none fails the build.
"""

import copy
import logging
import re

import griffe

ROW = re.compile(r"^(\w+(?:, \w+)*)  +(.*(?:\n +.*)*)\n?", re.M)
# What becomes code in running text, unless it is in backticks or quotes: calls, settings, keyword arguments, names.
CODE = re.compile(
    r'`[^`]*`|"[^"]*"|\{[^{}]*\}|docs/[\w/-]+\.md|(?:[\w.]+\((?:"[^"]*"|[^()])*\))+(?:\.\w+)?|\w+=(?:"[^"]*"|\w+)'
    r"|\b[a-z]\w+(?:\.\w\w+)+|\b\w+_\w+|\b(?:None|True|False|\w*[a-z](?:Error|Warning|Interrupt))\b"
)
# `kafka.sql` returns these. No module exports them, because importing one imports DuckDB.
SQL_CLASSES = (
    "sql.rows.Rows sql.rows.Row sql.rows.Message sql.query.Query sql.query.Status sql.query.Changes sql.aio.Query "
    "sql.aio.Changes connectors.aio.Connector"
).split()
log = logging.getLogger("mkdocs.docstrings")


def public_objects(package):
    """Path -> object, for each name in the `__all__` of a public module, and for the members of classes."""
    found = {}
    for module in [
        package,
        *(submodule for submodule in package.modules.values() if not submodule.name.startswith("_")),
    ]:
        for name in module.exports or ():
            target = final(module[name])
            if not any(target is other for other in found.values()):
                found[f"{module.path}.{name}"] = target
    found |= {f"{package.path}.{name}": final(package[name]) for name in SQL_CLASSES}
    for path, definition in list(found.items()):
        if definition.is_class and definition.name != "ErrorCode":
            found |= {f"{path}.{name}": final(member) for name, member in definition.members.items() if name[0] != "_"}
    return found


def final(member):
    return member.final_target if member.is_alias else member


def copied(member, docstring):
    member = copy.copy(member)
    member.labels, member.aliases = set(member.labels), {}
    member.docstring = docstring and griffe.Docstring(docstring, parent=member)
    return member


def as_at_run_time(member):
    """Undoes what `_common/sync.py` does: a `blocking` method is no coroutine, and `ottla.aio` wraps other methods."""
    wrapper = member.is_attribute and isinstance(member.value, griffe.ExprCall) and str(member.value.function)
    if wrapper in ("awaited", "delegated"):
        method = final(member.modules_collection[member.value.arguments[0].canonical_path])
        method = copied(method, method.docstring.value.partition(">>>")[0])
        method.labels = {"async"} if wrapper == "awaited" else set()
        return method
    member = copied(member, member.docstring and member.docstring.value)
    if member.is_function and any(str(decorator.value) == "blocking" for decorator in member.decorators):
        member.labels.discard("async")
    return member


def own_members(owner):
    """Gives a class copies of its public members, in the page's order: its own, inherited ones, `flush`, `close`."""
    members = {}
    for base in [owner, *owner.mro()] if owner.module.name != "errors" else [owner]:
        for name, member in base.members.items():
            if name[0] != "_" and name != "args":  # every exception has `args`
                members.setdefault(name, final(member))
    rows = [names for names, _ in ROW.findall(owner.docstring.value) if names in members]
    order = [*dict.fromkeys([*rows, *members])]
    order.sort(key=lambda name: (name == "close", name == "flush"))
    owner.members = {name: member for name, member in owner.members.items() if name[0] == "_"}
    for line, name in enumerate(order, 1):
        owner.members[name] = member = as_at_run_time(members[name])
        member.parent, member.lineno = owner, line


def describe_attributes(owner):
    def move(row):
        member = owner.members.get(row[1])
        if member is None or member.docstring:
            return row[0]
        text = " ".join(row[2].split())
        member.docstring = griffe.Docstring(f"{text[0].upper()}{text[1:]}.", parent=member)
        return ""

    owner.docstring.value = ROW.sub(move, owner.docstring.value)
    for member in (attribute for attribute in owner.members.values() if attribute.is_attribute):
        if not member.annotation and str(member.value) in owner.parameters:  # self.name = name
            member.annotation = owner.parameters[str(member.value)].annotation
        member.value = None


def markdown(text, path, public):
    def code(found):
        word = found[0].strip("`")
        scopes = [path.rsplit(".", levels)[0] for levels in range(path.count(".") + 1)]
        name = word.partition("(")[0]
        if re.search(r"[A-Z.(]", word):  # a plain word is more likely a parameter
            for target in (name, *(f"{scope}.{name}" for scope in scopes)):
                if target in public and target != path:
                    return f"[`{word}`][{target}]"
        return f"`{word}`"

    def prose(text):
        text = CODE.sub(code, " ".join(text.split()))
        return re.sub(r"`(docs/[\w/-]+\.md)`(?: in the sources)?", r"[\1](../../../\1)", text)

    def row(names, meaning):
        return "* " + ", ".join(f"**`{name}`**" for name in names.split(", ")) + f": {prose(meaning)}"

    blocks = []
    for block in re.split(r"\n\n+", text.strip()):
        if block.startswith(">>>"):
            blocks.append(f"```pycon\n{block}\n```")
        elif ROW.match(block):
            blocks.append("\n".join(row(*found) for found in ROW.findall(block)))
        else:
            blocks.append(prose(block))
    return "\n\n".join(blocks)


class Docstrings(griffe.Extension):
    def on_package(self, *, pkg, **_):
        classes = [cls for cls in public_objects(pkg).values() if cls.is_class and cls.name != "ErrorCode"]
        for cls in sorted(classes, key=lambda cls: len(cls.mro())):  # a class inherits the descriptions of its bases
            own_members(cls)
            describe_attributes(cls)
        public = public_objects(pkg)
        modules = {module.path: module for module in pkg.modules.values() if module.name[0] != "_"}
        for path, documented in (public | modules).items():
            if documented.docstring:
                documented.docstring.value = markdown(documented.docstring.value, path, public)
            else:
                log.warning(f"{path} has no docstring")

    def on_attribute_instance(self, *, attr, **_):
        attr.labels.clear()  # "property" or "instance-attribute" tells a reader nothing
