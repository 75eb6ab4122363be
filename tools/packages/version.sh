#!/usr/bin/env bash
# Prints the version of the source tree, such as 1.2.3.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
grep '^const Number = ' internal/base/version/version.go | cut -d '"' -f 2
