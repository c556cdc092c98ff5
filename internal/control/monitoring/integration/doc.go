// Package integration has only tests. They test the packages beside it in a running control plane, and each file's
// name begins with the package that it tests. CONTRIBUTING.md explains why they need a folder of their own.
package integration
