// Package installtest checks the .deb, the Helm chart, the Compose files and the
// Dockerfile without a cluster or a Docker engine. Run it on Linux with
// make test-install.
package installtest
