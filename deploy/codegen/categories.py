"""The table of the categories of reasons."""

from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import CATEGORIES, Category
from deploy.codegen.markdown import attribute_docs, table


def reason_categories() -> str:
    """Return the table of the categories, each with its status and its kinds of warnings."""
    docs = attribute_docs(Category)
    rows = [
        (_name(category), Reason(category, "").status.name, docs[category.name], _kinds(category))
        for category in Category
    ]
    return table(("category", "verdict", "meaning", "warnings"), rows)


def _name(category: Category) -> str:
    return category.replace("-", " ")


def _kinds(category: Category) -> str:
    return ", ".join(f"`{kind}`" for kind in sorted(CATEGORIES) if CATEGORIES[kind] is category)
