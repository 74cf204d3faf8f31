"""Anthropometric tables, and the human body models that `decmesh new` builds from them."""
