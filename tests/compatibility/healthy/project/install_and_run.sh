# Like `uv run`: installs this folder into .venv as editable, and starts the agent from there.
set -e
[ -d .venv ] || "$1" -m venv --without-pip .venv
pwd -P >"$(echo .venv/lib/python*/site-packages)/agent.pth"
exec .venv/bin/python -P -m agent
