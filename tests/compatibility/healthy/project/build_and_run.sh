# Builds the agent and starts it. As with CMake, a build folder belongs to one source path.
set -e
if [ ! -d build ]; then
  mkdir build
  pwd -P >build/source.txt
fi
if [ "$(cat build/source.txt)" != "$(pwd -P)" ]; then
  echo "build/ was configured for $(cat build/source.txt)" >&2
  exit 1
fi
cmp -s agent.py build/agent.py || cp agent.py build
exec "$1" build/agent.py
