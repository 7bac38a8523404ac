// Package installtest checks the .deb, the Helm chart, the Compose files, the image and
// the newest PostgreSQL without a kubelet or a Docker engine. Run it on Linux with
// make test-install.
package installtest
