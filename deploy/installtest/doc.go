// Package installtest checks the ways to install and upgrade Surehook. It runs the image, the
// Compose files, the Helm chart and the .deb in Podman, and the store on several versions of
// PostgreSQL. Run it as root on Linux, with make test-install.
//
// Each container test has a host: a set of network, mount and process namespaces in which
// Podman runs. A host's ports are not reachable from the machine, and its containers end
// with the test. No image is pulled: stand-ins replace the base images and PostgreSQL's.
package installtest
