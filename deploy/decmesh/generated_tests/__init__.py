"""`decmesh new --tests`: ordinary scenario files that look for bugs in a scenario's custom code.

`elections` and `control` each return a `Plan` of files, and `folder` writes it. The files extend
the user's scenario, so its later edits reach them. A false alarm costs more than a miss: a test
that demands what correct code may lack belongs in `optional/`, which `decmesh test` does not enter.
"""
