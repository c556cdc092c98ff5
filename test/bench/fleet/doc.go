// Package fleet measures a stop on many gateways, which run in one process with a control plane. Its
// benchmark has the build tag slow.
package fleet
