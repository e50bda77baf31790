#!/bin/bash
# The script prints lance-cluster.yaml: k8s/render.sh > k8s/lance-cluster.yaml
set -euo pipefail
cd "$(dirname "$0")"
cat <<'END'
# The file is the chart with its defaults: three nodes with TLS and authentication, for any namespace.
# k8s/render.sh writes it. It needs only the name of your image:
#   sed 's|image: lance:|image: registry.example/lance:|' k8s/lance-cluster.yaml | kubectl apply -f -
END
PATH=$PWD/../build/tools:$PATH helm template lance chart --skip-tests | sed '/^$/d'
