"""Read the nodes and edges of a GEXF file of any version.

networkx accepts only some spellings of the namespace, and rejects a file for mixed edge types or
for a value that a network does not need, such as a colour or a date.
"""

from xml.etree import ElementTree as ET

from decmesh.studies.consensus.graph_files.edge_list import DeclaredGraph, DeclaredLink, EdgeError

_STRUCTURE = ("id", "source", "target", "type", "networkx_key")
"""The attributes of an edge that are not edge data."""


def read_gexf(text: str) -> DeclaredGraph:
    """Return the graph. Raises `EdgeError` and `ParseError`. The text must declare no entities."""
    graph = ET.fromstring(text).find("{*}graph")  # noqa: S314 - the caller rejects entities
    if graph is None:
        raise EdgeError("invalid GEXF: <graph> is missing; export the graph again")
    titles, defaults = {}, {}
    for attribute in graph.iterfind("{*}attributes[@class='edge']/{*}attribute"):
        key = _required(attribute, "id")
        titles[key] = attribute.get("title", key)
        if default := attribute.findtext("{*}default"):
            defaults[titles[key]] = default.strip()
    links = [
        DeclaredLink(
            _required(edge, "source"),
            _required(edge, "target"),
            edge.get("type", graph.get("defaultedgetype", "")).lower() == "directed",
            defaults | _edge_data(edge, titles),
        )
        for edge in graph.iterfind(".//{*}edges/{*}edge")
    ]
    nodes = [*_nodes(graph), *(end for link in links for end in link.ends)]
    return DeclaredGraph({node: node for node in nodes}, links, [])


def _nodes(parent: ET.Element) -> list[str]:
    """Return the identifiers of the nodes, with nested nodes before their parent."""
    children = parent.iterfind("{*}nodes/{*}node")
    return [name for node in children for name in (*_nodes(node), _required(node, "id"))]


def _edge_data(edge: ET.Element, titles: dict[str, str]) -> dict[str, str]:
    """Return the values by name. Those of an attribute that changes over time are joined."""
    data = dict(edge.attrib)
    if edge.find("{*}spells") is not None:
        data["spells"] = ""
    values: dict[str, list[str]] = {}
    for value in edge.iterfind("{*}attvalues/{*}attvalue"):
        key = value.get("for", value.get("id", ""))
        values.setdefault(titles.get(key, key), []).append(value.get("value", "").strip("[]"))
    data |= {name: ",".join(parts) for name, parts in values.items()}
    return {name: value for name, value in data.items() if name not in _STRUCTURE}


def _required(element: ET.Element, name: str) -> str:
    if value := element.get(name):
        return value
    tag = element.tag.rpartition("}")[2]
    raise EdgeError(f"invalid GEXF: an element <{tag}> has no {name}; add it or remove the element")
