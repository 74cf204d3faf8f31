"""Loading of custom controllers and election rules, and containment of their failures."""
