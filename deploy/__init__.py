"""The decmesh command line and Python API: launch robots, record runs and analyse results."""

from deploy.decmesh.packages import insist_on_ours

insist_on_ours()
